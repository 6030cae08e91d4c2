-- name: watched
-- Hours with analysed windows between these times, by camera: one bit for each UTC hour. An hour
-- belongs to the part of the day that contains its middle.
select camera, array_agg(part) as parts, array_agg(hours) as hours from (
  select camera, width_bucket(hour + interval '30 minutes', $2::timestamptz[]) - 1 as part,
    bit_or(1 << extract(hour from hour at time zone 'UTC')::int) as hours
  from window_count
  where tenant = $1 and hour >= $3 and hour < $4 and outcome = 'looked' and windows > 0
  group by camera, part
) each group by camera;

-- name: account
-- Windows of a day by camera and outcome, with one bit for each hour since $2 that had any.
select camera, outcome, sum(windows)::bigint as windows,
  bit_or(1::bigint << (extract(epoch from hour - $2::timestamptz) / 3600)::int) as hours
from window_count
where tenant = $1 and hour >= $2 and hour < $3 and windows > 0
group by camera, outcome order by camera, outcome;

-- name: left_out
-- Classes that were not analysed at some times on any camera; each time is the start of five
-- minutes.
select distinct start as start_us, unnest(classes) as label from (
  select distinct start, classes from unsought where tenant = $1 and start = any($2::timestamptz[])
) each;

-- name: first_hour
-- The first hour with data of a tenant.
select min(hour) from window_count where tenant = $1;

-- name: shows_best
-- The event with the highest score for each camera, class and time range.
select asked.number, event.*
from unnest($2::text[], $3::text[], $4::timestamptz[], $5::timestamptz[]) with ordinality
    as asked (camera, label, since, until, number)
  cross join lateral (
    select {{event_columns}}
    from event
    where tenant = $1 and event.camera = asked.camera and class = asked.label
      and start >= since and start < until and {{is_activity}}
    order by score desc, start limit 1
  ) event;

-- name: may_matter
-- Up to $5 events of each camera ($2) that began from $3 until $4, without the classes $6. Those come
-- first that importance is likely to favour: night lasts until $7 and from $8, and $9 are alarming.
-- Then follow the things of the cameras $10, or of all, that came on an earlier day and have moved.
with alerted as materialized (
  select event from notification where tenant = $1 and at >= $3 and at < $4
  union select event::text from alert where tenant = $1 and start >= $3 and start < $4
)
select e.* from unnest($2::text[]) asked (of_camera), lateral (
  select {{event_columns}},
    4 * (sound = any($9::text[]))::int + (id::text in (select event from alerted))::int
      + (face = 'stranger' or state = 'taken')::int + case when class <> 'person' then 0
        else (start < $7 or start >= $8)::int + (ends - start >= interval '10 s')::int end as signs
  from event
  where tenant = $1 and camera = of_camera and start >= $3 and start < $4 and class <> all($6::text[])
    and {{is_activity}} and (class = 'person' or not still or moves is not null)
  order by signs desc, class = 'person' desc, description <> '' desc, ends - start desc, score desc
  limit $5
) e
union all (
  select {{event_columns}}, 0 from event
  where tenant = $1 and ($10::text[] is null or camera = any($10))
    and moves is not null and start < $3 and ends >= $3
    and (moves->(-1)->>0)::bigint >= extract(epoch from $3::timestamptz) * 1000000
  order by score desc limit $5
);

-- name: claim
-- Claims the sending of a day's digest; returns a row unless it was sent or another process has the
-- claim.
insert into digest_sent (tenant, day, claimed) values ($1, $2::date, now())
on conflict (tenant, day) do update set claimed = now()
where digest_sent.sent is null and digest_sent.claimed < now() - $3 * interval '1 microsecond'
returning true;

-- name: is_sent
-- Whether a day's digest was sent.
select exists (select from digest_sent where tenant = $1 and day = $2::date and sent is not null);

-- name: note_sent
-- Records that the digest was sent, and deletes old records.
with gone as (delete from digest_sent where tenant = $1 and day < $2::date - 60)
update digest_sent set sent = now() where tenant = $1 and day = $2::date;

-- name: give_up_claim
-- Releases the claim after a failure, so that sending can be tried again.
update digest_sent set claimed = '-infinity' where tenant = $1 and day = $2::date and sent is null;
