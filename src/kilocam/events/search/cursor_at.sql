-- name: cursor_at
-- The first change of the events that lasted until a time or later; without any, the present.
-- The sum keeps the planner from reading the index of changes from its oldest entry on.
select least(min(changed + 0), pg_snapshot_xmin(pg_current_snapshot())::text::bigint + changes_ahead())
from event where tenant = $1 and start >= $2::timestamptz - interval '24 hours' and ends >= $2;
