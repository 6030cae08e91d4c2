"""A vision-language model describes each incident once."""
