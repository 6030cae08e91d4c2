-- name: events_with_keys
-- A page of events whose plate has one of the keys $11, newest first, after the last one of the page
-- before. They began since $12, or last over a day. Each key is looked up by itself: for `= any`, the
-- server may walk all plates in order of time, in the hope of an early match.
select {{event_columns}} from unnest($11::text[]) wanted (key) cross join lateral (
select * from event
where plate_key <> '' and plate_key = wanted.key and {{on_page}}
  and ($12::timestamptz is null or start >= $12 or ends - start > interval '24 hours')
offset 0
) event
order by start desc, event.id desc limit $10;

-- name: events_without_keys
-- The same for plates with none of the keys $11.
select {{event_columns}} from event
where plate_key <> '' and plate_key <> all($11::text[]) and {{on_page}}
  and ($12::timestamptz is null or start >= $12 or ends - start > interval '24 hours')
order by start desc, event.id desc limit $10;

-- name: newest_keys
-- The keys of the newest plates before a time.
select distinct plate_key from (
  select plate_key from event
  where tenant = $1 and plate_key <> '' and ($2::text[] is null or camera = any($2))
    and ($3::timestamptz is null or start <= $3)
  order by start desc limit $4
) newest;

-- name: events_of_people
-- The same page as `events_with_keys`, for the faces of the people $11.
select {{event_columns}} from unnest($11::text[]) wanted (person) cross join lateral (
select * from event
where person_id <> '' and person_id = wanted.person and {{on_page}}
  and ($12::timestamptz is null or start >= $12 or ends - start > interval '24 hours')
order by start desc, id desc limit $10
) event
order by start desc, event.id desc limit $10;
