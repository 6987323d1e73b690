"""Trains the network that finds fences, nets and rails."""
