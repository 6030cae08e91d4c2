-- name: lock_enrolled_people
-- Those of some people who are enrolled. They cannot be removed until the transaction ends.
select id from document where tenant = $1 and kind = $2 and id = any($3::text[]) for key share;

-- name: face
-- What is known of the face of a person's event that began since a time.
select face from event where tenant = $1 and id = $2::text::uuid and class = 'person'
  and start >= coalesce($3, '-infinity'::timestamptz);

-- name: save_face
-- Saves the face of a person's event that has one of the faces $6, in its contributions too. Only
-- news ($7) move it in the order of changes. With $9 it must name that person. Returns the event.
with saved as (
  update event set face = $4, person_id = $5, read_boxes = trim(read_boxes || ' ' || $8),
    changed = case when $7 then pg_current_xact_id()::text::bigint + changes_ahead() else changed end
  where tenant = $1 and id = $2::text::uuid and class = 'person' and face = any($6::text[])
    and ($9::text is null or person_id = $9)
    and start >= coalesce($3, '-infinity'::timestamptz)
  returning {{event_content}}
), parts as (
  update contribution set face = $4, person_id = $5, read_boxes = saved.read_boxes from saved
  where tenant = $1 and event = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz)
)
select * from saved;

-- name: events_of_person
-- The newest events of a person; all of them without a limit.
select id::text as id, camera from event
where tenant = $1 and person_id <> '' and person_id = $2 order by start desc limit $3;

-- name: clear_faces
-- Takes the faces from some events that began since a time, and from their contributions. This is no
-- news, so their place in the order of changes stays.
with cleared as (
  update event set face = '', person_id = ''
  where tenant = $1 and id = any($2::text[]::uuid[])
    and start >= coalesce($3, '-infinity'::timestamptz)
)
update contribution set face = '', person_id = ''
where tenant = $1 and event = any($2::text[]::uuid[])
  and start >= coalesce($3, '-infinity'::timestamptz);
