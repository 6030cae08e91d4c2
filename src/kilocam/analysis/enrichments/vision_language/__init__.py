"""The built-in vision-language model, which answers yes/no questions about pictures."""
