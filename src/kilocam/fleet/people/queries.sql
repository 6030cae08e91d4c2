-- name: is_erased
-- Whether an erasure touches a time of a camera; a new one waits for this transaction.
select exists (select from hold_erasures($1, array[$2::text], $3, $4));
