"""Events, those from other systems, drawn rules, lists of plates and back-fills."""
