"""Operations that let further browsers in: sign-in links and HTTPS."""
