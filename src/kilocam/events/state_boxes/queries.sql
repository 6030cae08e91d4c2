-- name: boxes
-- The boxes of a tenant, of some cameras, or one box.
select b.id, camera, name, box, states, changed, state, reason, since, seen,
  array(select state from state_example e where e.tenant = $1 and e.box = b.id) as sorted,
  (select count(*) from state_doubt d where d.tenant = $1 and d.box = b.id) as doubts,
  coalesce((select (options->>'rotation')::int from camera c where c.tenant = $1 and c.id = b.camera), 0)
    as rotation
from state_box b
where tenant = $1 and ($2::text[] is null or camera = any($2)) and ($3::text is null or id = $3)
order by camera, lower(name);

-- name: version
-- Changes whenever a box of the tenant, its examples or its words do, or the rotation of its camera.
select count(*) || '/' || coalesce(sum(extract(epoch from changed)), 0) || '/'
  || coalesce(sum(hashtext(c.id || (c.options->>'rotation'))), 0)
from state_box b left join camera c on c.tenant = $1 and c.id = b.camera
where b.tenant = $1;

-- name: hold_boxes
-- Makes those who add a box to the tenant wait for each other.
select pg_advisory_xact_lock(hashtextextended('state boxes of ' || $1, 0));

-- name: hold_box
-- Locks a box; returns nothing if it has been removed.
select true from state_box where tenant = $1 and id = $2 for update;

-- name: touch
-- Locks a box and marks it as changed; returns nothing if it has been removed.
update state_box set changed = clock_timestamp() where tenant = $1 and id = $2 returning true;

-- name: rotation
-- The rotation of a camera; null for none.
select (options->>'rotation')::int from camera where tenant = $1 and id = $2;

-- name: add
-- Adds a box. It is stored as in the picture that arrives, before the rotation of its camera.
insert into state_box (tenant, id, camera, name, box, states) values ($1, $2, $3, $4, $5, $6);

-- name: remove
-- Deletes a box with its examples and doubts.
with examples as (delete from state_example where tenant = $1 and box = $2),
  doubts as (delete from state_doubt where tenant = $1 and box = $2)
delete from state_box where tenant = $1 and id = $2;

-- name: words
-- The embedded words of some boxes.
select id, words from state_box where tenant = $1 and id = any($2::text[]);

-- name: put_words
-- Replaces the embedded words of a box.
update state_box set words = $3, changed = clock_timestamp() where tenant = $1 and id = $2;

-- name: report
-- Stores what analysis sees, unless it has reported newer footage.
update state_box set state = $3, reason = $4, since = $5, seen = $6
where tenant = $1 and id = $2 and seen <= $6;

-- name: examples
-- The examples of some boxes, the oldest first.
select box, at, state, model, appearance from state_example
where tenant = $1 and box = any($2::text[]) order by at;

-- name: count_examples
-- How many examples a state has besides that of a moment.
select count(*) from state_example where tenant = $1 and box = $2 and at <> $3 and state = $4;

-- name: put_example
-- Adds or replaces an example, which answers a doubt about its picture.
with answered as (delete from state_doubt where tenant = $1 and box = $2 and at = $3)
insert into state_example (tenant, box, at, state, model, appearance, picture)
values ($1, $2, $3, $4, $5, $6, $7)
on conflict (tenant, box, at) do update set state = $4, model = $5, appearance = $6, picture = $7;

-- name: renew_example
-- Replaces the embedding of an example.
update state_example set model = $4, appearance = $5 where tenant = $1 and box = $2 and at = $3;

-- name: remove_example
-- Deletes an example.
delete from state_example where tenant = $1 and box = $2 and at = $3;

-- name: picture
-- The JPEG of an example.
select picture from state_example where tenant = $1 and box = $2 and at = $3;

-- name: doubts
-- The doubts of a box, the newest first.
select at, guess, model, appearance from state_doubt where tenant = $1 and box = $2 order by at desc;

-- name: add_doubt
-- Adds a doubt, unless its picture is an example.
insert into state_doubt (tenant, box, at, guess, model, appearance)
select $1, $2, $3, $4, $5, $6
where not exists (select from state_example where tenant = $1 and box = $2 and at = $3)
on conflict do nothing;

-- name: remove_doubts
-- Deletes the doubts about some moments.
delete from state_doubt where tenant = $1 and box = $2 and at = any($3::timestamptz[]);
