"""A second look with slow, strong models: at motion without an object, and at unknown things."""
