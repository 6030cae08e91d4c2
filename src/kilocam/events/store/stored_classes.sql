-- name: classes
-- The first classes by name. It jumps through the index, where `distinct` would read all events.
with recursive found (label) as (
  select ''::text
  union all
  select next.class from found, lateral (
    select class from event where tenant = $1 and class > found.label order by class limit 1
  ) next
)
select array(select label from found offset 1 limit $2);

-- name: with_event
-- Those of some classes that have an event at some cameras, or at any.
select label from unnest($2::text[]) label, lateral (
  select from event where tenant = $1 and class = label and ($3::text[] is null or camera = any($3))
  order by start desc limit 1
) newest;
