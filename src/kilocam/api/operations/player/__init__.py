"""Operations that the player needs beside footage."""
