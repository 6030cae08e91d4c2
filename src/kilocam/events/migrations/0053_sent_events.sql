-- The events that each output has sent (`alerts/outputs/sent_events.py`). A row lasts as long as its
-- event or that event's withdrawal.
create table sent_event (
  tenant text not null,
  id uuid not null,
  -- As in `stream_place`.
  stream text not null,
  start timestamptz not null,
  camera text not null,
  primary key (tenant, id, stream, start)
) partition by range (start);
select kilocam.secure('sent_event');
grant select, insert on sent_event to kilocam_app;

-- Days that have events already.
select kilocam.make_partition('sent_event'::regclass, to_date(right(c.relname, 8), 'YYYYMMDD'))
from pg_inherits i join pg_class c on c.oid = i.inhrelid
where i.inhparent = 'event'::regclass and c.relname ~ '_[0-9]{8}$';
