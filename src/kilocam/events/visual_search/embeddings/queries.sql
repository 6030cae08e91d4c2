-- name: of_event
-- The embeddings of an event that began since a time, the newest first.
select event::text as id, camera, label, start as start_us, model, halfvec_send(vector) as vector
from likeness
where tenant = $1 and event = $2::text::uuid and start >= coalesce($3, '-infinity'::timestamptz)
order by at desc, model;

-- name: nearest
-- The embeddings of a model that are nearest to a vector. `halfvec(0)` is a placeholder for the vector
-- length, which an index fixes. Days with an index for this tenant and model
-- (`partition_maintenance.py`) use it, and compare those that it misses; on others all are compared.
with wanted as not materialized (
  select event, camera, label, start, vector, is_isolated from likeness
  where tenant = $1 and model = $2 and ($3::text[] is null or camera = any($3))
    and ($4::text[] is null or label = any($4)) and start >= $5 and start < $6
), indexed as (
  select * from wanted order by vector::halfvec(0) <=> $7::text::halfvec(0) limit $8
)
select event::text as id, camera, label, start as start_us, halfvec_send(vector) as vector from (
  select * from (
    select * from indexed
    union all select * from wanted where is_isolated and event not in (select event from indexed)
  ) each
  order by vector::halfvec(0) <=> $7::text::halfvec(0) limit $8
) near;

-- name: of_events
-- The embeddings of a model for some events ($7), each in the window that begins at a time ($8).
select event::text as id, camera, label, start as start_us, halfvec_send(vector) as vector
from unnest($7::text[]::uuid[], $8::timestamptz[]) wanted (id, start_us) cross join lateral (
  select event, camera, label, start, vector from likeness
  where tenant = $1 and model = $2 and ($3::text[] is null or camera = any($3))
    and ($4::text[] is null or label = any($4)) and start >= $5 and start < $6
    and start = wanted.start_us and event = wanted.id limit 1
) one;

-- name: by_id
-- The embeddings of a model for some events, in windows that begin in [$4, $5].
select event::text as id, at as at_us, halfvec_send(vector) as vector from likeness
where tenant = $1 and model = $2 and event = any($3::text[]::uuid[]) and start >= $4 and start <= $5;

-- name: count_new
-- For those of some days ($3) that got embeddings of a model since a time ($4): how many, up to $5.
-- With both ends of `stored`, the planner chooses its index.
select day as day_us, count from unnest($3::timestamptz[], $4::timestamptz[]) each (day, since)
cross join lateral (select count(*) from (
  select from likeness
  where tenant = $1 and model = $2 and start >= day and start < day + interval '24 hours'
    and stored >= since and stored < 'infinity' limit $5
) some_new) counted
where count > 0;

-- name: nearest_new
-- Of the embeddings that some days ($7) got since a time ($8), those nearest to a vector.
select event::text as id, camera, label, start as start_us, halfvec_send(vector) as vector from (
  select new.* from unnest($7::timestamptz[], $8::timestamptz[]) each (day, since)
  cross join lateral (
    select event, camera, label, start, vector from likeness
    where tenant = $1 and model = $2 and start >= day and start < day + interval '24 hours'
      and stored >= since and stored < 'infinity' offset 0
  ) new
  where ($3::text[] is null or camera = any($3)) and ($4::text[] is null or label = any($4))
    and start >= $5 and start < $6
  order by vector <#> $9::text::halfvec limit $10
) near;

-- name: page
-- The next embeddings of a model, after a start and an event, and before a time.
select uuid_send(event), camera, label, start, halfvec_send(vector) from likeness
where tenant = $1 and model = $2 and start >= $3 and start < $5
  and (start, event) > ($3, encode($4, 'hex')::uuid)
order by start, event limit $6;

-- name: now
-- The clock that `stored` is set by.
select now();

-- name: around
-- The embeddings of a model that come right before a time ($7), and those right after it.
select event::text as id, camera, label, start as start_us, halfvec_send(vector) as vector from (
  (select event, camera, label, start, vector from likeness
  where tenant = $1 and model = $2 and ($3::text[] is null or camera = any($3))
    and ($4::text[] is null or label = any($4)) and start >= $5 and start < $6 and start < $7
  order by start desc limit $8)
  union all
  (select event, camera, label, start, vector from likeness
  where tenant = $1 and model = $2 and ($3::text[] is null or camera = any($3))
    and ($4::text[] is null or label = any($4)) and start >= $5 and start < $6 and start >= $7
  order by start limit $8)
) near;

-- name: camera_means
-- For each camera, the mean of its embeddings that come right before and right after a time ($7).
select wanted as camera, sample.count, halfvec_send(sample.mean) as vector
from unnest($3::text[]) wanted cross join lateral (
  select count(*), avg(vector) as mean from (
    (select vector from likeness
    where tenant = $1 and camera = wanted and model = $2 and label = any($4)
      and start >= $5 and start < $7 order by start desc limit $8)
    union all
    (select vector from likeness
    where tenant = $1 and camera = wanted and model = $2 and label = any($4)
      and start >= $7 and start < $6 order by start limit $8)
  ) near
) sample
where sample.count > 0;

-- name: without_embedding
-- The newest events of [$5, $6) that have no embedding of a model, except some ($8), with the number of
-- all of them up to a limit ($9). An event's embedding belongs to one of its windows; those within an
-- hour of its day ($11, $12) are looked at. A camera's own vehicles and animals have no object.
select id::text as id, camera, class as label, zones, start as start_us, count(*) over () as total from (
  select id, camera, class, zones, start from event
  where tenant = $1 and ($3::text[] is null or camera = any($3)) and class = any($4)
    and start >= $5 and start < $6 and ($7::text[] is null or zones && $7)
    and id <> all($8::text[]::uuid[])
    and (class not in ('vehicle', 'animal') or substr(id::text, 15, 9) = '8b1c-a5e7')
    and not exists (select from likeness
      where likeness.tenant = $1 and likeness.event = event.id and model = $2
        and likeness.start >= $11 and likeness.start < $12)
  order by start desc limit $9
) missing order by start desc limit $10;

-- name: allow_nested_loops
-- To look up the embedding of each event of a day would read all vectors, not only their index.
select set_config('enable_nestloop', $1, true);

-- name: with_embedding
-- Those of some events that have an embedding of a model; they began since a time.
select event::text as id from likeness
where tenant = $1 and model = $2 and event = any($3::text[]::uuid[]) and start >= $4;
