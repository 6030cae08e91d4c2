"""The key file, the keys for footage, and the ciphers that use them."""
