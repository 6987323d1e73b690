"""The audit: is anybody, any text or any metadata left in an output?"""
