"""Experiments and evaluation protocols: frozen, retrained, two-fold, and parameter search."""
