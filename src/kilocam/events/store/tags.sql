-- name: tags
-- The tags of an event that began since a time.
select tags from event
where tenant = $1 and id = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz);

-- name: add_tags
-- Adds tags ($4) to an event and its contributions; returns the event.
with saved as (
  update event set tags = concat_ws(' ', nullif(tags, ''), $4::text), words = words || ' ' || $4,
    read_boxes = trim(read_boxes || ' ' || $5),
    changed = pg_current_xact_id()::text::bigint + changes_ahead()
  where tenant = $1 and id = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz)
  returning {{event_content}}
), parts as (
  update contribution set tags = saved.tags, read_boxes = saved.read_boxes from saved
  where tenant = $1 and event = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz)
)
select * from saved;
