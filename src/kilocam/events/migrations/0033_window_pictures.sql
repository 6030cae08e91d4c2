-- The motion and the boxes of a window's pictures (`store/window_pictures.py`). A quiet window has
-- no row, and partitions are dropped after a week.
create table window_pictures (
  tenant text not null,
  camera text not null,
  start timestamptz not null,
  -- Deflated JSON.
  pictures bytea not null,
  primary key (tenant, camera, start)
) partition by range (start);
select kilocam.secure('window_pictures');
grant select, insert, update, delete on window_pictures to kilocam_app;

-- Days that have windows already, as far as their pictures would be kept.
select kilocam.make_partition('window_pictures'::regclass, to_date(right(c.relname, 8), 'YYYYMMDD'))
from pg_inherits i join pg_class c on c.oid = i.inhrelid
where i.inhparent = 'window_state'::regclass and c.relname ~ '_[0-9]{8}$'
  and right(c.relname, 8) >= to_char(current_date - 9, 'YYYYMMDD');
