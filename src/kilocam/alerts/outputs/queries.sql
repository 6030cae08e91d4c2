-- name: place
-- The cursor of an output; no row if it has not begun.
select place, delivered, letters from stream_place where tenant = $1 and stream = $2;

-- name: begin
-- Starts an output; does nothing if it has begun.
insert into stream_place (tenant, stream, place, listed_since) values ($1, $2, $3, '-infinity')
on conflict (tenant, stream) do nothing;

-- name: move
-- Moves the cursor; returns nothing if another process has moved it.
update stream_place set place = $4, delivered = delivered + $5, letters = letters + $6,
  updated = now(),
  acknowledged = case when $5::bigint > 0 then now()
                      when delivered > 0 then coalesce(acknowledged, updated) end
where tenant = $1 and stream = $2 and place = $3 returning true;

-- name: report
-- Stores the state; the last error stays if there is no newer one. No row if it has not begun.
update stream_place set reported = now(), is_failing = $3,
  last_error = coalesce(nullif($4::text, ''), last_error), failed = coalesce($5, failed)
where tenant = $1 and stream = $2 returning true;

-- name: add_sent
-- Lists events that an output sends.
with begun as (
  update stream_place set listed_since = now() where tenant = $1 and stream = $2 and listed_since is null)
insert into sent_event (tenant, stream, id, start, camera)
select $1, $2, * from unnest($3::text[]::uuid[], $4::timestamptz[], $5::text[])
on conflict do nothing;

-- name: select_sent
-- Those of some events that an output has listed since a time, or that are older than its list.
select id::text as id from unnest($3::text[]::uuid[], $4::timestamptz[]) asked (id, start)
where exists (
    select from sent_event sent where tenant = $1 and stream = $2 and sent.id = asked.id and sent.start >= $5)
  or start < (
    select coalesce(listed_since, 'infinity') from stream_place where tenant = $1 and stream = $2);

-- name: put_letter
-- Stores a dead letter.
insert into stream_letter (tenant, stream, place, event, camera, why, body)
values ($1, $2, $3, $4, $5, $6, $7)
on conflict (tenant, stream, place) do nothing;

-- name: forget_letters
-- Deletes old dead letters. Each write takes a part: a long delete would hold up live events.
delete from stream_letter where tenant = $1 and stream = $2 and place = any(array(
  select place from stream_letter
  where tenant = $1 and stream = $2 and at < now() - interval '30 days' limit 2000));

-- name: standings
-- Status of all outputs of a tenant that have begun.
-- Rows from before the column `acknowledged` have only `updated`.
select stream as name, delivered, letters, updated as updated_us, last_error, failed as failed_us,
  (select count(*) from stream_letter l where l.tenant = $1 and l.stream = stream_place.stream)
    as stored_letters,
  case when delivered > 0 then coalesce(acknowledged, updated) end as delivered_us,
  case when reported is null or reported < now() - make_interval(secs => $2) then 'stopped'
       when is_failing then 'failing' when delivered = 0 then 'idle' else 'ok' end as state
from stream_place where tenant = $1 order by stream;

-- name: letters
-- The newest dead letters of an output.
select place, event, camera, why, body, at as at_us from stream_letter
where tenant = $1 and stream = $2 order by at desc, place desc limit $3;

-- name: letters_after
-- The oldest dead letters after one, up to a time, and the number of all those.
select tenant, place, event, camera, body, at, count(*) over () as remaining from stream_letter
where tenant = $1 and stream = $2 and (at, place) > ($3, $4) and at <= $5
order by at, place limit $6;

-- name: letter_delivered
-- Deletes a dead letter that the receiver has now acknowledged, and counts it.
with gone as (delete from stream_letter where tenant = $1 and stream = $2 and place = $3)
update stream_place set delivered = delivered + 1, acknowledged = now()
where tenant = $1 and stream = $2;

-- name: letter_hidden
-- Deletes a dead letter that must not be sent.
delete from stream_letter where tenant = $1 and stream = $2 and place = $3;

-- name: drop_letters
-- Deletes a part of the dead letters of a removed output; $2 is the end of its cursors' names.
delete from stream_letter where tenant = $1 and (stream, place) in (
  select stream, place from stream_letter where tenant = $1 and stream like '%' || $2 limit 2000);

-- name: stored_outputs
-- The outputs of all tenants that were set through the API.
select tenant, data from document
where kind = $1 and tenant not in (select tenant from kilocam.erased_tenant);
