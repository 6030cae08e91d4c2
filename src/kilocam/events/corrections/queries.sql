-- name: corrections
-- A camera's corrections, the newest first: that of an event, or a page after one.
select event::text as event_id, camera, detected, label, start as start_us, ends as end_us,
  best as best_us, box, pattern is not null as has_pattern, actor, at as at_us
from correction
where tenant = $1 and camera = $2 and ($3::text is null or event = $3::text::uuid)
  and ($4::timestamptz is null or (at, event) < ($4, $5::text::uuid))
order by at desc, event desc limit $6;

-- name: picture
-- The picture of a correction with a pattern.
select picture from correction where tenant = $1 and camera = $2 and event = $3::text::uuid;

-- name: count_patterns
-- How many corrections of a camera have a pattern.
select count(*) from correction where tenant = $1 and camera = $2 and pattern is not null;

-- name: add
-- Corrects an event that began since a time; returns nothing if the camera has no such event.
insert into correction (tenant, event, camera, detected, label, start, ends, best, box, pattern, grid,
  picture, actor)
select $1, id, camera, class, $5, start, ends, coalesce($7, best), coalesce($8, box), $9, $10, $11, $6
from event
where tenant = $1 and camera = $2 and id = $3::text::uuid
  and start >= coalesce($4, '-infinity'::timestamptz)
order by start limit 1
returning true;

-- name: change
-- Replaces what an earlier correction said.
update correction set label = $3, actor = $4, at = clock_timestamp()
where tenant = $1 and event = $2::text::uuid;

-- name: remove
-- Deletes a correction.
delete from correction where tenant = $1 and event = $2::text::uuid;

-- name: enrichments
-- What models have added to an event that began since a time; null if nothing. Faces are left out,
-- because removing a known person would not find them.
select jsonb_object_agg(key, value) from event, jsonb_each_text(to_jsonb(event))
where tenant = $1 and id = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz)
  and key in ('description', 'described_by', 'plate', 'tags', 'read_boxes') and value <> '';

-- name: set_aside
-- Stores these ($4) with the first contribution of a dismissed event.
update dismissed_contribution set content = content || jsonb_build_object('enrichments', $4::jsonb)
where tenant = $1 and event = $2::text::uuid and start = (
  select min(start) from dismissed_contribution
  where tenant = $1 and event = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz));

-- name: restore_contributions
-- Brings back the contributions of a dismissed event, and returns its enrichments. $3 has the values
-- of columns that they lack.
with restored as (
  delete from dismissed_contribution where tenant = $1 and event = $2::text::uuid
    and start >= coalesce($4, '-infinity'::timestamptz)
  returning content
), kept as (
  select coalesce((
    select content->'enrichments' from restored where content ? 'enrichments'
      and not exists (select from erased_event where tenant = $1 and event = $2::text::uuid)
    limit 1), '{}') as enrichments
), inserted as (
  insert into contribution
  select part.* from restored, kept,
    jsonb_populate_record(null::contribution, $3::jsonb || content || enrichments) part
  on conflict do nothing
)
select enrichments from kept;

-- name: restore_label
-- Gives the contributions of an event since a time the class that analysis gave it.
update contribution set label = $3
where tenant = $1 and event = $2::text::uuid and start >= coalesce($4, '-infinity'::timestamptz)
  and label <> $3;

-- name: follow_class
-- Gives an event's embeddings its class, and deletes its alerts of searches for other classes.
with embeddings as (
  update likeness set label = $3
  where tenant = $1 and event = $2::text::uuid and start >= coalesce($4, '-infinity'::timestamptz)
)
delete from alert a using saved_search s
where a.tenant = $1 and s.tenant = $1 and a.search = s.name and a.event = $2::text::uuid
  and s.labels <> '{}' and $3 <> all(s.labels);

-- name: version
-- Changes whenever a correction of the tenant does.
select count(*) || '/' || coalesce(sum(extract(epoch from at)), 0) from correction where tenant = $1;

-- name: followed
-- The corrections that matter to analysis, the newest first: those with a pattern, and those whose
-- event may still have a track.
select camera, event::text as event_id, label, at as made_us, box, pattern, grid from correction
where tenant = $1 and (pattern is not null or at > now() - interval '1 day')
order by at desc;

-- name: left_out
-- Whether no box of an event has the least score and area, which $3 has by label. It takes the 500
-- newest events of these labels among a camera's last 5000, and 1000 contributions of each.
select id::text, seen.area, seen.is_left_out
from (
  select * from (
    select id, class, start from event where tenant = $1 and camera = $2
    order by start desc, id desc limit 5000
  ) newest where $3::jsonb ? class order by start desc, id desc limit 500
) e, lateral (
  select max(area) as area, not bool_or(
    (sight->>1)::float8 >= coalesce(($3->label->>0)::float8, 0)
    and area >= coalesce(($3->label->>1)::float8, 0)) as is_left_out
  from (
    select label, sights from contribution c
    where c.tenant = $1 and c.event = e.id and c.sense in ('seen', 'sought')
      and c.start >= e.start - interval '2 hours'
    limit 1000
  ) c, jsonb_array_elements(sights) sight,
  lateral (select (sight->2->>2)::float8 * (sight->2->>3)::float8 as area) box
) seen
where seen.is_left_out is not null order by start desc, e.id desc;
