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
-- Stores a rule hit. A window that is written again has the marks that it had.
insert into rule_hit (tenant, camera, rule, at, event, ordinal, kind, version, label, direction,
  value, uncertainty)
values ($1, $2, $3, $4, $5::text::uuid, $6, $7, $8, $9, $10, $11, $12) on conflict do nothing;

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
-- A page of a camera's rule hits, newest first, after the last one of the page before. A negative
-- ordinal is no hit, but the rest of a visit that an earlier event began, or that of an unknown thing.
select rule, at as at_us, nullif(event, '00000000-0000-0000-0000-000000000000')::text as event,
  ordinal, kind, version, label, direction, value, uncertainty
from rule_hit
where tenant = $1 and camera = $2 and ($3::text is null or rule = $3) and ordinal >= 0
  and ($4::timestamptz is null or at >= $4) and ($5::timestamptz is null or at < $5)
  and ($6::timestamptz is null or (at, rule, event, ordinal) < ($6, $7::text, $8::text::uuid, $9::int))
order by at desc, rule desc, event desc, ordinal desc limit $10;

-- name: count_hits
-- Number of rule hits of a camera in [from, to), by direction and class.
select rule, kind, direction, label, count(*) as hits from rule_hit
where tenant = $1 and camera = $2 and ($3::text is null or rule = $3) and at >= $4 and at < $5
  and ordinal >= 0
group by rule, kind, direction, label order by rule, kind, direction, label;

-- name: count_marks
-- For each line of a camera, the number of its marks (`uncounted.py`) in each hour of [from, to).
select rule, array_agg(marks) as by_hour from (
  select rule, count(*) as marks from rule_hit
  where tenant = $1 and camera = $2 and ($3::text is null or rule = $3) and at >= $4 and at < $5
    and kind = 'uncounted'
  group by rule, date_trunc('hour', at)
) each group by rule order by rule;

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

-- name: adjacent_events
-- Pairs of a camera's events in which one begins about when the other ends: up to $5 seconds later,
-- $6 after a still object, or $7 earlier. One of each pair is among some that began since a time.
with own as materialized (
  select id, start, ends, still from event
  where tenant = $1 and id = any($3::text[]::uuid[]) and start >= coalesce($4, '-infinity'::timestamptz)
), pairs as (
  select own.id as earlier, own.start as earlier_start, own.ends as earlier_ends, own.still,
    other.id as later, other.start as later_start, other.ends as later_ends
  from own join event other on other.tenant = $1 and other.camera = $2
    and other.start between own.ends - $7::int * interval '1 second'
      and own.ends + $6::int * interval '1 second'
  union
  select other.id, other.start, other.ends, other.still, own.id, own.start, own.ends
  from own, lateral (
    select distinct event from contribution
    where tenant = $1 and camera = $2 and event <> own.id and sense in ('seen', 'sought')
      and start between own.start - $6::int * interval '1 second' - interval '1 minute' and own.start
      and last >= own.start - case when still then $6::int else $5::int end * interval '1 second'
  ) near, lateral (
    select id, start, ends, still from event
    where tenant = $1 and id = near.event and start < own.start order by start desc limit 1
  ) other)
select earlier::text, earlier_ends as end_us, later::text, later_start as start_us from pairs
where earlier_start < later_start and earlier_ends < later_ends
  and later_start between earlier_ends - $7::int * interval '1 second'
    and earlier_ends + case when still then $6::int else $5::int end * interval '1 second';

-- name: sights_around
-- The detections of some events within $5 seconds of a time for each, by window.
select wanted.id::text as event, wanted.at as at_us, c.label, c.still, c.sights, c.appearance
from unnest($3::text[]::uuid[], $4::timestamptz[]) wanted (id, at), lateral (
  select start, label, still, sights, appearance from contribution
  where tenant = $1 and camera = $2 and event = wanted.id and sense in ('seen', 'sought')
    and start between wanted.at - $5::int * interval '1 second' - interval '1 minute'
      and wanted.at + $5::int * interval '1 second'
    and last >= wanted.at - $5::int * interval '1 second'
  order by start
) c
order by c.start;

-- name: continuing_events
-- Events that took over a visit from another one within two minutes of a time range.
select distinct event::text as id from rule_hit
where tenant = $1 and camera = $2 and ordinal = -1
  and at between $3::timestamptz - interval '2 minutes' and $4::timestamptz + interval '2 minutes';

-- name: swap_directions
-- Gives all crossings of a line the other direction.
with swapped as (
  delete from rule_hit where tenant = $1 and camera = $2 and rule = $3 and kind = 'line' returning *
)
insert into rule_hit (tenant, camera, rule, at, event, ordinal, kind, version, label, direction,
  value, uncertainty)
select tenant, camera, rule, at, event, ordinal, kind, version, label,
  case direction when 'left_to_right' then 'right_to_left' else 'left_to_right' end, value, uncertainty
from swapped;

-- name: without_move_at
-- Those of some things, which began since $4, that stood at a time ($3) and have no move there yet.
select distinct e.id::text as id
from unnest($2::text[]::uuid[], $3::bigint[]) hit (event, at_us)
  join event e on e.tenant = $1 and e.id = hit.event
where e.start >= coalesce($4, '-infinity'::timestamptz) and (e.still or e.moves is not null)
  and not exists (select from jsonb_array_elements(e.moves) move
    where hit.at_us between (move->>0)::bigint and (move->>1)::bigint);
