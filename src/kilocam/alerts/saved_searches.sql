-- name: save
-- Saves a search; returns nothing if the name is taken.
insert into saved_search (tenant, name, query, labels, description, condition,
  cameras, words, phrases, plate_keys, has_checked_words)
values ($1, $2, $3, $4, $5, $6, '{}', '', '{}', '{}', true)
on conflict (tenant, name) do nothing returning true;

-- name: change
-- Like `save`, for a search that exists; rows may be inserted and deleted, but not updated.
with old as (delete from saved_search where tenant = $1 and name = $2 returning created, since)
insert into saved_search (tenant, name, query, labels, description, condition,
  cameras, words, phrases, plate_keys, has_checked_words, created, since)
select $1, $2, $3, $4, $5, $6, '{}', '', '{}', '{}', true, created, since from old;

-- name: can_find
-- Whether some of these words are not too common for full-text search.
select numnode(websearch_to_tsquery('english', $1)) > 0;

-- name: begin
-- Alerts begin now, if the tenant has no saved search yet.
insert into alert_place (tenant, changed, event)
values ($1, pg_snapshot_xmin(pg_current_snapshot())::text::bigint + changes_ahead(), $2::text::uuid)
on conflict (tenant) do update set changed = excluded.changed, event = excluded.event, looked = now()
where not exists (select from saved_search where tenant = $1);

-- name: version
-- Changes whenever a search of the tenant does.
select count(*) || '/' || coalesce(sum(xmin::text::bigint), 0) from saved_search where tenant = $1;

-- name: saved
-- All searches of a tenant; `columns` is for rows without a condition.
select name, json_build_object(
  'name', name, 'origin', origin, 'query', query, 'since', since, 'condition', condition,
  'created_us', (extract(epoch from created) * 1000000)::bigint,
  'columns', case when condition is null then json_build_object(
    'cameras', cameras, 'labels', labels, 'words', words, 'patterns', phrases, 'zones', zones,
    'plate_keys', coalesce(plate_keys[:1], '{}'), 'hours', hours, 'timezone', timezone,
    'min_seconds', min_seconds, 'description', description) end)::text as text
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

-- name: fresh
-- The next changed events. Those that began over a day before the last search are not new; the
-- event of a state goes on for 25 hours.
select {{event_columns}} from event
where tenant = $1 and (changed, id) > ($2::bigint, $3::text::uuid)
  and changed < $6::bigint and start > $4::timestamptz - interval '26 hours'
  and (start > $4::timestamptz - interval '1 day' or state_box <> '')
order by changed, id limit $5;

-- name: move_place
-- Stores the last change that was searched. The time only changes when no events are left ($4).
update alert_place set changed = $2, event = $3::text::uuid, looked = case when $4 then now() else looked end
where tenant = $1;

-- name: add_alerts
-- Numbers new alerts in the given order; the caller holds the tenant's row of `alert_place`.
insert into alert (tenant, search, event, start, detail)
select $1, search, event, start, detail
from rows from (unnest($2::text[], $3::text[]::uuid[], $4::timestamptz[]), jsonb_array_elements($5::jsonb))
  with ordinality each (search, event, start, detail, place)
where not exists (select from alert a where (a.tenant, a.search, a.event) = ($1, each.search, each.event))
order by place
on conflict (tenant, search, event) do nothing;

-- name: alerts
-- Alerts after a number, in order. $4 is the origin of their searches.
select number, search, event::text as event, start as start_us, at as at_us, not_checked, checked_box,
  region_camera, region_number, detail
from alert
where tenant = $1 and number > $2 and origin = $4 order by number limit $3;

-- name: newest_alerts
-- The newest alerts, in order.
select * from (
  select number, search, event::text as event, start as start_us, at as at_us, not_checked, checked_box,
    region_camera, region_number, detail
  from alert where tenant = $1 and origin = $3 order by number desc limit $2
) newest order by number;

-- name: numbered_alerts
-- The alerts with some numbers.
select number, search, event::text as event, start as start_us, at as at_us, not_checked, checked_box, detail
from alert
where tenant = $1 and number = any($2) and origin = $3 order by number;

-- name: add_references
-- Numbers the alerts of a region; the caller holds the tenant's row of `alert_place`.
insert into alert (tenant, start, search, event, region_camera, region_number)
select $1, now(), each.*
from unnest($2::text[], $3::text[]::uuid[], $4::text[], $5::bigint[]) each (search, event, camera, number)
where search in (select name from saved_search where tenant = $1 and origin = 'local')
order by number
on conflict (tenant, search, event) do nothing;

-- name: alerts_between
-- Alerts whose event began in [from, to) at some cameras or at any, newest first.
select number, search, event::text as event, start as start_us, at as at_us, not_checked, checked_box, detail
from alert a
where tenant = $1 and region_camera is null and origin = $6
  and start >= $2 and start < $3 and ($4::text[] = '{}' or exists (
  select from event e where e.tenant = $1 and e.id = a.event and e.camera = any($4)
    and e.start >= $2::timestamptz - interval '1 day' and e.start < $3::timestamptz + interval '1 day'))
order by start desc, number desc limit $5;
