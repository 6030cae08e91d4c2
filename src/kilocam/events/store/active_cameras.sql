-- name: active
-- Cameras with a moving object since a time. The bound on `start` keeps to the end of an index.
select camera, bool_or(class = 'person') as has_person, max(start) as newest_us from event
where tenant = $1 and start >= $2::timestamptz - interval '5 minutes' and ends >= $2
  and not still and class <> all($3::text[])
  and not exists (select from imported_range r
    where r.tenant = $1 and r.camera = event.camera and r.start <= event.start and r.ends > event.start
      and r.ends >= $2 - interval '5 minutes')
group by camera;
