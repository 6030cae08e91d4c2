-- name: needs_plate
-- Whether an event that began since a time exists and has no plate.
select true from event where tenant = $1 and id = $2::text::uuid and plate = ''
  and start >= coalesce($3, '-infinity'::timestamptz);

-- name: save_plate
-- Saves the plate of an event that has none, in its contributions too; returns the event.
with saved as (
  update event set plate = $4, read_boxes = trim(read_boxes || ' ' || $5),
    changed = pg_current_xact_id()::text::bigint + changes_ahead()
  where tenant = $1 and id = $2::text::uuid and plate = ''
    and start >= coalesce($3, '-infinity'::timestamptz)
  returning {{event_content}}
), parts as (
  update contribution set plate = $4, read_boxes = saved.read_boxes from saved
  where tenant = $1 and event = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz)
)
select * from saved;
