"""The parts of the English grammar; `question_parser.py` joins them."""
