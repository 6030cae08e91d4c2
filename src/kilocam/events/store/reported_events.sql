-- name: states
-- How far some events have got; they began since a time.
select id::text as id, ends as end_us, still from event
where tenant = $1 and id = any($2::text[]::uuid[]) and start >= $3;
