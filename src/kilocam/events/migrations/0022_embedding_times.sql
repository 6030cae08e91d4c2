-- When an embedding was stored; null for those of earlier releases. A search reads from here what
-- its copy in memory lacks.
alter table likeness add column stored timestamptz;
alter table likeness alter column stored set default now();
create index on likeness (tenant, model, stored, start) where stored is not null;
