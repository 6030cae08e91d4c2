"""Operations that search events: by words, by similarity, and by saved searches."""
