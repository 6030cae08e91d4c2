-- name: save
-- Saves a search; returns nothing if the name is taken.
insert into saved_search (tenant, name, query, cameras, labels, words, phrases, zones, has_checked_words,
  plate_keys, hours, timezone, min_seconds, description)
values ($1, $2, $3, $4, $5, $6, $7, $8, true, $9, $10, $11, $12, $13)
on conflict (tenant, name) do nothing returning true;

-- name: can_find
-- Whether some of these words are not too common for full-text search.
select numnode(websearch_to_tsquery('english', $1)) > 0;

-- name: try_patterns
-- Fails if one is no regular expression: it would stop all searches of the tenant.
select '' ~* each from unnest($1::text[]) each;

-- name: begin
-- Alerts begin now, if the tenant has no saved search yet.
insert into alert_place (tenant, changed, event)
values ($1, pg_snapshot_xmin(pg_current_snapshot())::text::bigint + changes_ahead(), $2::text::uuid)
on conflict (tenant) do update set changed = excluded.changed, event = excluded.event, looked = now()
where not exists (select from saved_search where tenant = $1);

-- name: saved
-- All searches of a tenant.
select name, query, cameras, labels, words, phrases, plate_keys, zones, hours, timezone, min_seconds,
  description, created as created_us
from saved_search where tenant = $1 order by name;

-- name: has_descriptions
-- Whether some search needs a vision-language model.
select exists (select from saved_search where tenant = $1 and description <> '');

-- name: saved_unchecked
-- Searches of earlier releases, whose words may match too many events or none.
select name, query, cameras, labels, words from saved_search where tenant = $1 and not has_checked_words;

-- name: mend_words
-- Replaces the words of a search; rows may be inserted and deleted, but not updated.
with old as (delete from saved_search where tenant = $1 and name = $2 returning *)
insert into saved_search (tenant, name, query, cameras, labels, words, phrases, zones, created, since)
select tenant, name, query, cameras, labels, $3, phrases, zones, created, since from old;

-- name: saved_without_plates
-- Searches of releases that found plates only in OCR text.
select name, query from saved_search where tenant = $1 and plate_keys is null;

-- name: set_plates
-- Lets such a search find the plates of vehicles.
update saved_search set plate_keys = $3 where tenant = $1 and name = $2;

-- name: forget
-- Deletes a search.
delete from saved_search where tenant = $1 and name = $2 returning true;

-- name: forget_alerts
-- Deletes up to $3 alerts of a search; all if that is null.
delete from alert where tenant = $1 and number = any(array(
  select number from alert where tenant = $1 and search = $2 limit $3));

-- name: forget_checks
-- The same for the checks of its pictures.
delete from alert_check where tenant = $1 and search = $2 and event = any(array(
  select event from alert_check where tenant = $1 and search = $2 limit $3));

-- name: place
-- The last change that was searched, and the last one that can be searched now; locked until the
-- transaction ends.
select changed, event::text as event, looked as looked_us,
  pg_snapshot_xmin(pg_current_snapshot())::text::bigint + changes_ahead() as upto,
  exists (select from alert_check where tenant = $1 and due <= now()) as has_due_checks
from alert_place where tenant = $1 for update;

-- name: fresh_bicycles
-- Bicycles among the events that `look` will search, if a search is for cyclists.
select id::text as id, start as start_us from (
  select id, start, class from event
  where tenant = $1 and (changed, id) > ($2::bigint, $3::text::uuid)
    and changed < $6::bigint and start > $4::timestamptz - interval '1 day'
  order by changed, id limit $5
) fresh
where class = 'bicycle'
  and exists (select from saved_search where tenant = $1 and 'cyclist' = any(labels));

-- name: look
-- Applies all searches to the next changed events, stores alerts and the new position, and returns the
-- number of events. Events that began over a day before the last search are not new. The time of the last
-- search only changes when no events are left. $7 are the bicycles with a rider. Faults of cameras ($8)
-- are found only by words. A parked thing must have moved since the search was saved; a site's copy
-- of a long event shows that only by its first and last box. $9 has the groups that a camera's own
-- labels stand for. A plate matches whatever else the search says of the object.
-- Unknown things are found only by their class (`core.ids` has the mark of events from outside).
-- Matches of searches with further conditions are returned beside the number, and not stored.
with fresh as materialized (
  select id, start, ends, best, changed, camera, class, still, text, document, zones, plate_key from event
  where tenant = $1 and (changed, id) > ($2::bigint, $3::text::uuid)
    and changed < $6::bigint and start > $4::timestamptz - interval '1 day'
  order by changed, id limit $5
), matched as materialized (
  select s.name, f.id, f.start, f.ends, f.best, f.changed, f.camera,
    s.hours is null and s.min_seconds = 0 and s.description = '' as is_plain,
    case when not f.still or f.class = 'person' or f.class = any($8::text[]) then f.ends else (
      select max(c.last) from contribution c
      where c.tenant = $1 and c.event = f.id and c.start >= f.start - interval '1 minute'
        and c.last >= s.created and (not c.still or c.last - c.first > interval '10 s'
          and abs((sights->0->2->>0)::float8 - (sights->-1->2->>0)::float8)
            + abs((sights->0->2->>1)::float8 - (sights->-1->2->>1)::float8) > 0.1)) end as active
  from fresh f join saved_search s on s.tenant = $1 and f.changed >= s.since
    and (s.cameras = '{}' or f.camera = any(s.cameras)) and (s.zones = '{}' or f.zones && s.zones)
    and (f.plate_key <> '' and s.plate_keys && array[f.plate_key, '*']
    or (s.labels = '{}' and (f.class <> 'unknown' or substr(f.id::text, 15, 9) = '8b1c-a5ea')
      or f.class = any(s.labels)
      or $9::jsonb ? f.class and ($9 -> f.class) <@ to_jsonb(s.labels)
      or f.class = 'bicycle' and 'cyclist' = any(s.labels) and f.id = any($7::text[]::uuid[]))
    and (s.words = '' and f.class <> all($8::text[])
      or s.words <> '' and f.document @@ websearch_to_tsquery('english', s.words))
    and f.text ~* all(s.phrases))
  where not exists (select from alert a where a.tenant = $1 and a.search = s.name and a.event = f.id)
), told as (
  insert into alert (tenant, search, event, start)
  select $1, name, id, start from matched where is_plain and active is not null
  order by changed, id, name
  on conflict (tenant, search, event) do nothing
), moved as (
  update alert_place p set changed = last.changed, event = last.id,
    looked = case when (select count(*) from fresh) < $5 then now() else p.looked end
  from (select changed, id from fresh order by changed desc, id desc limit 1) last
  where p.tenant = $1
)
select searched_count, name as search, id::text as event, camera, start as start_us, ends as end_us,
  best as best_us, active as active_us
from (select count(*) as searched_count from fresh) counted
  left join matched on not is_plain and active is not null
order by changed, id, name;

-- name: alerts
-- Alerts after a number, in order. $4: those of the central server's searches, or the others.
select number, search, event::text as event, start as start_us, at as at_us, not_checked, checked_box,
  region_camera, region_number,
  (select plate_keys[1] from saved_search where tenant = $1 and name = search) as plate_key from alert
where tenant = $1 and number > $2 and (ascii(search) = 30) = $4 order by number limit $3;

-- name: newest_alerts
-- The newest alerts, in order.
select * from (
  select number, search, event::text as event, start as start_us, at as at_us, not_checked, checked_box,
    region_camera, region_number,
    (select plate_keys[1] from saved_search where tenant = $1 and name = search) as plate_key from alert
  where tenant = $1 and (ascii(search) = 30) = $3 order by number desc limit $2
) newest order by number;

-- name: numbered_alerts
-- The alerts with some numbers.
select number, search, event::text as event, start as start_us, at as at_us, not_checked, checked_box,
  (select plate_keys[1] from saved_search where tenant = $1 and name = search) as plate_key from alert
where tenant = $1 and number = any($2) and (ascii(search) = 30) = $3 order by number;

-- name: add_references
-- Numbers the alerts of a region; the caller holds the tenant's row of `alert_place`.
insert into alert (tenant, start, search, event, region_camera, region_number)
select $1, now(), each.*
from unnest($2::text[], $3::text[]::uuid[], $4::text[], $5::bigint[]) each (search, event, camera, number)
where search in (select name from saved_search where tenant = $1) and ascii(search) <> 30
order by number
on conflict (tenant, search, event) do nothing;

-- name: alerts_between
-- Alerts whose event began in [from, to) at some cameras or at any, newest first.
select number, search, event::text as event, start as start_us, at as at_us, not_checked, checked_box,
  (select plate_keys[1] from saved_search where tenant = $1 and name = search) as plate_key from alert a
where tenant = $1 and region_camera is null and (ascii(search) = 30) = $6
  and start >= $2 and start < $3 and ($4::text[] = '{}' or exists (
  select from event e where e.tenant = $1 and e.id = a.event and e.camera = any($4)
    and e.start >= $2::timestamptz - interval '1 day' and e.start < $3::timestamptz + interval '1 day'))
order by start desc, number desc limit $5;
