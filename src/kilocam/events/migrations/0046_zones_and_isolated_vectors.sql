-- Under row security, `&&` can use no index. This one leaves out the events that were in no zone.
create index on event (tenant, start desc, id desc) where zones <> '{}';

-- The vector index of its day does not find it (`store/partition_maintenance.py`).
alter table likeness add column is_isolated boolean not null default false;
create index on likeness (tenant, start) where is_isolated;
