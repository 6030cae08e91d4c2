-- name: sights_of
-- All positions of some events since a time, by window; only detections, since rules ignore text
-- and audio.
select event::text as event, label, sights from contribution
where tenant = $1 and event = any($2::text[]::uuid[]) and sense in ('seen', 'sought')
  and start >= coalesce($3, '-infinity'::timestamptz)
order by event, start;

-- name: sights_between
-- All positions of a camera in windows that overlap a time range; a window is shorter than a
-- minute. Returns nothing if none of them has a requested label (most often there is no bag).
with near as (
  select event, start, label, sights from contribution
  where tenant = $1 and camera = $2 and start > $3::timestamptz - interval '1 minute'
    and start <= $4 and first <= $4 and last >= $3
    and sense in ('seen', 'sought'))
select event::text as event, label, sights from near
where $5::text[] is null or exists (select from near n where n.label = any($5))
order by near.event, start;

-- name: drop_hits_of
-- Deletes hits of some rules for some events since a time, except those of group rules.
delete from rule_hit where tenant = $1 and event = any($2::text[]::uuid[])
  and kind <> all($3::text[]) and rule = any($4::text[])
  and at >= coalesce($5, '-infinity'::timestamptz);

-- name: drop_hits_between
-- Deletes the hits of a rule in [from, to).
delete from rule_hit where tenant = $1 and camera = $2 and rule = $3 and at >= $4 and at < $5;

-- name: drop_hits_of_other_kinds
-- Deletes hits from a time when the rule had another kind.
delete from rule_hit where tenant = $1 and camera = $2 and rule = $3 and kind <> $4
  and at >= $5 and at < $6;

-- name: put_hit
-- Stores a rule hit.
insert into rule_hit (tenant, camera, rule, at, event, ordinal, kind, version, label, direction,
  value, uncertainty)
values ($1, $2, $3, $4, $5::text::uuid, $6, $7, $8, $9, $10, $11, $12);

-- name: put_zones
-- Updates the zones of events that began since a time, from their hits.
update event set zones = found.zones from (
  select e.id, array(select distinct h.rule from rule_hit h where h.tenant = $1 and h.event = e.id
    and h.kind = 'zone' and h.at >= coalesce($3, '-infinity'::timestamptz) order by h.rule) as zones
  from unnest($2::text[]::uuid[]) as e(id)) found
where event.tenant = $1 and event.id = found.id and event.zones <> found.zones
  and event.start >= coalesce($3, '-infinity'::timestamptz);

-- name: events_between
-- Events of a camera that overlap a time range, in order of id after a given one, that began since $7.
select id::text as id from event
where tenant = $1 and camera = $2 and start < $4 and ends >= $3 and id > $5::text::uuid
  and start >= $7
order by id limit $6;

-- name: hits
-- A page of a camera's rule hits, newest first, after the last one of the page before.
select rule, at as at_us, nullif(event, '00000000-0000-0000-0000-000000000000')::text as event,
  ordinal, kind, version, label, direction, value, uncertainty
from rule_hit
where tenant = $1 and camera = $2 and ($3::text is null or rule = $3)
  and ($4::timestamptz is null or at >= $4) and ($5::timestamptz is null or at < $5)
  and ($6::timestamptz is null or (at, rule, event, ordinal) < ($6, $7::text, $8::text::uuid, $9::int))
order by at desc, rule desc, event desc, ordinal desc limit $10;

-- name: count_hits
-- Number of rule hits of a camera in [from, to), by direction and class.
select rule, kind, direction, label, count(*) as hits from rule_hit
where tenant = $1 and camera = $2 and ($3::text is null or rule = $3) and at >= $4 and at < $5
group by rule, kind, direction, label order by rule, kind, direction, label;

-- name: zone_visits
-- When some events were in which zones.
select event::text as event, rule as zone, at as from_us, value as seconds from rule_hit
where tenant = $1 and event = any($2::text[]::uuid[]) and kind = 'zone' and at >= $3;

-- name: first_sights_of
-- Like `sights_of`, for the first windows of each event: a parked car has thousands.
select wanted.id::text as event, c.label, c.sights
from unnest($2::text[]::uuid[], $3::timestamptz[]) wanted (id, start), lateral (
  select label, sights, start from contribution
  where tenant = $1 and event = wanted.id and sense in ('seen', 'sought')
    and start between wanted.start - interval '1 minute' and wanted.start + interval '5 minutes'
  order by start
) c
order by wanted.id, c.start;
