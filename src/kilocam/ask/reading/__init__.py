"""What happens to a sentence around the grammar: typos, small talk, a model, suggestions."""
