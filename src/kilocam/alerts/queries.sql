-- name: before_checks
-- A failed check must not end the transaction of the others.
savepoint checks;

-- name: undo_checks
-- Makes the transaction usable after that.
rollback to savepoint checks;

-- name: events_with_words
-- For each of some words that full-text search knows, those of some events that have it.
with wanted as materialized (
  select words, websearch_to_tsquery('english', words) as query from unnest($2::text[]) words
), given as materialized (
  select id, document from event
  where tenant = $1 and id = any($3::text[]::uuid[]) and start = any($4::timestamptz[])
)
select words, array(select id::text from given where document @@ query) as events
from wanted where numnode(query) > 0;

-- name: last_movements
-- When the objects of some events, given with their start, last moved, if they did since $4. A site's
-- copy of a long event shows that only by its first and last box.
select asked.event::text as event, moved.at_us
from unnest($2::text[]::uuid[], $3::timestamptz[]) asked (event, start), lateral (
  select c.last as at_us from contribution c
  where c.tenant = $1 and c.event = asked.event
    and c.start >= greatest(asked.start, $4) - interval '1 minute'
    and (not c.still or c.last - c.first > interval '10 s'
      and abs((sights->0->2->>0)::float8 - (sights->-1->2->>0)::float8)
        + abs((sights->0->2->>1)::float8 - (sights->-1->2->>1)::float8) > 0.1)
  order by c.last desc limit 1
) moved;

-- name: heard_cameras
-- The cameras with audio, and the time that was searched for sounds without a break. Without the
-- model only speech has a live range.
select camera, coalesce(sounds.start, now()) as since_us, sounds.until as until_us
from (select camera, start, until from sound_progress where tenant = $1 and ends is null) sounds
full join (select camera from hearing where tenant = $1 and ends is null) speech using (camera);

-- name: queue
-- Lets events without an alert wait up to $2 seconds for a check. One with a better picture waits again:
-- after a pause from $3, which has one for each further check.
insert into alert_check as c (tenant, search, event, start, camera, best, detail, due)
select $1, each.*, now() + make_interval(secs => $2)
from rows from (unnest($4::text[], $5::text[]::uuid[], $6::timestamptz[], $7::text[], $8::timestamptz[]),
  jsonb_array_elements($9::jsonb)) each (search, event)
where not exists (select from alert a where (a.tenant, a.search, a.event) = ($1, each.search, each.event))
on conflict (tenant, search, event) do update set best = excluded.best, queued = now(),
  ready = coalesce(c.ready, now() + make_interval(secs => ($3::float8[])[c.attempts]))
where c.best <> excluded.best and c.fits is not true and c.attempts <= cardinality($3::float8[]);

-- name: has_waiting
-- Whether `claim` may find a check.
select true from alert_check
where tenant = $1 and ready <= now() and queued > now() - interval '2 minutes' limit 1;

-- name: claim
-- Takes the next check for $3 seconds, and leaves time for another process if this one dies. First
-- checks come first. Cameras take turns: $2 has those that were served, the most recent one last.
with next as (
  select c.search, c.event, s.description
  from alert_check c join saved_search s on s.tenant = $1 and s.name = c.search
  where c.tenant = $1 and c.ready <= now() and c.due > now() and c.attempts < $4
    and c.queued > now() - interval '2 minutes'
  order by c.fits is not null, array_position($2::text[], c.camera) nulls first, c.ready, c.event
  limit 1 for update of c skip locked
)
update alert_check c set attempts = attempts + 1, ready = now() + make_interval(secs => $3),
  due = greatest(due, now() + make_interval(secs => $3 + 5))
from next where c.tenant = $1 and c.search = next.search and c.event = next.event
returning c.search, c.event::text as event, c.camera, c.attempts, c.best as best_us, next.description;

-- name: settle
-- Stores the answer $6 to attempt $4, which is null if the check failed. A no is remembered for as long
-- as the event can match. If its best picture is none of $8 now, it is checked again in $9 seconds.
-- Without any answer it waits $10 seconds for a better picture.
update alert_check set fits = coalesce($6, fits), checked_box = $7,
  due = now() + case coalesce($6, fits) when true then interval '0' when false then interval '2 days'
    else make_interval(secs => $10) end,
  ready = case when best <> all($8::timestamptz[]) then now() + make_interval(secs => $9) end,
  best = case when best = any($8) then $8[2] else best end
where tenant = $1 and search = $2 and event = $3::text::uuid and attempts = $4
  and exists (select from saved_search where tenant = $1 and name = $2 and description = $5);

-- name: release
-- Makes alerts of up to $2 checks that said yes, failed or are late, and returns the number of deleted
-- rows. The caller holds the tenant's row of `alert_place`.
with ended as (
  delete from alert_check where tenant = $1 and (search, event) in (
    select search, event from alert_check where tenant = $1 and due <= now()
    order by fits is false, due limit $2 for update skip locked)
  returning *
), added as (
  insert into alert (tenant, search, event, start, checked_box, not_checked, detail)
  select $1, search, event, start, checked_box, fits is null, detail from ended where fits is not false
  order by due, event, search
  on conflict (tenant, search, event) do nothing
)
select count(*) from ended;
