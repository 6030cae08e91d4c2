-- name: states
-- How far some events have got; they began since a time.
select id::text as id, ends as end_us, still from event
where tenant = $1 and id = any($2::text[]::uuid[]) and start >= $3;

-- name: recent_events
-- A camera's events of a class that began in a range and end after a time, the newest first.
select id::text as id, start as start_us from event
where tenant = $1 and camera = $2 and class = $3 and start >= $4 and start <= $5 and ends >= $6
order by start desc limit 100;
