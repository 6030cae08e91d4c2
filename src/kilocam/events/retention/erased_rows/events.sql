-- In all queries, $1 to $4 are the tenant, the camera, the start and the end of an erasure, unless
-- they take a list of events as $2.

-- name: count_events
-- The events that touch the time, by class.
select class, count(*) from event
where tenant = $1 and camera = $2 and ends >= $3 and start < $4 group by class order by class;

-- name: next_events
-- $7 events that touch the time, after the event ($5, $6).
select id::text as id, start as start_us, best as best_us, class as label from event
where tenant = $1 and camera = $2 and ends >= $3 and start < $4
  and start >= $5 and (start, id) > ($5, $6::text::uuid)
order by start, event.id limit $7;

-- name: drop_inner_contributions
-- Deletes up to $7 contributions of some events ($5) that lie wholly in the time; none is before $6.
delete from contribution where tenant = $1 and camera = $2 and (start, event) in (
  select start, event from contribution
  where tenant = $1 and event = any($5::text[]::uuid[]) and first >= $3 and last < $4
    and start >= coalesce($6, '-infinity'::timestamptz)
  limit $7)
returning event::text as id, still;

-- name: edge_contributions
-- Their contributions that lie partly in the time.
select event::text as id, start, sense, label, still, best, quality, sights, text, appearance,
  {{attributes}}
from contribution
where tenant = $1 and camera = $2 and event = any($5::text[]::uuid[]) and last >= $3 and first < $4
  and (first < $3 or last >= $4) and start >= coalesce($6, '-infinity'::timestamptz);

-- name: drop_hits
-- Deletes their rule hits in the time.
delete from rule_hit
where tenant = $1 and camera = $2 and at >= $3 and at < $4 and event = any($5::text[]::uuid[]);

-- name: clear_enrichments
-- Takes the enrichments from events that began since $3, and from their contributions.
with cleared as (
  update event set description = '', described_by = '', plate = '', tags = '', face = '', person_id = '',
    read_boxes = ''
  where tenant = $1 and id = any($2::text[]::uuid[]) and start >= coalesce($3, '-infinity'::timestamptz)
    and concat(description, plate, tags, face, read_boxes) <> ''
)
update contribution set plate = '', tags = '', face = '', person_id = '', read_boxes = ''
where tenant = $1 and event = any($2::text[]::uuid[]) and start >= coalesce($3, '-infinity'::timestamptz)
  and concat(plate, tags, face, read_boxes) <> '';

-- name: drop_dismissed
-- Deletes up to $5 contributions of dismissed events that touch the time.
delete from dismissed_contribution where tenant = $1 and (event, start) in (
  select event, start from dismissed_contribution
  where tenant = $1 and content->>'camera' = $2
    and (content->>'last')::timestamptz >= $3 and (content->>'first')::timestamptz < $4
  limit $5)
returning event::text as id;

-- name: drop_references
-- Deletes what refers to those of some events of which nothing is left; they began since $3.
with gone as (
  select unnest($2::text[]::uuid[]) as id
  except select id from event where tenant = $1 and id = any($2::text[]::uuid[])
    and start >= coalesce($3, '-infinity'::timestamptz)
  except select event from dismissed_contribution where tenant = $1 and event = any($2::text[]::uuid[])
    and start >= coalesce($3, '-infinity'::timestamptz)
), alerts as (delete from alert where tenant = $1 and event in (select id from gone)),
checks as (delete from alert_check where tenant = $1 and event in (select id from gone)),
corrections as (delete from correction where tenant = $1 and event in (select id from gone)),
marks as (delete from seen_mark where tenant = $1 and event in (select id from gone)),
reviews as (delete from reviewed_event where tenant = $1 and event in (select id::text from gone))
delete from notification where tenant = $1 and event in (select id::text from gone);

-- name: objects
-- Those of some events, which began since $3, that still have a track for rules.
select distinct event::text as id from contribution
where tenant = $1 and event = any($2::text[]::uuid[]) and sense in ('seen', 'sought')
  and start >= coalesce($3, '-infinity'::timestamptz)
order by 1;
