-- The inbox of each user, and the queue of messages to send. A row describes the first occurrence
-- of a group; `count` and `last` grow with the others.
create table notification (
  tenant text not null,
  id bigint generated always as identity,
  owner text not null,
  rule text not null,
  rule_name text not null,
  kind text not null,
  camera text not null,
  label text not null,
  event text not null,
  at timestamptz not null,
  last timestamptz not null,
  count int not null default 1,
  acknowledged boolean not null default false,
  -- The next attempt to send it; null if there is none.
  due timestamptz default now(),
  attempts int not null default 0,
  -- Devices and services that have it.
  reached text[] not null default '{}',
  problem text not null default '',
  primary key (tenant, id)
);
create index on notification (tenant, owner, id);
create index on notification (tenant, rule, at);
create index on notification (tenant, due) where due is not null;
select kilocam.secure('notification');
grant select, insert, update, delete on notification to kilocam_app;

-- Events and faults that a rule has counted, so that a restart or a second process repeats none.
create table notified (
  tenant text not null,
  rule text not null,
  key text not null,
  is_fault boolean not null,
  at timestamptz not null default now(),
  primary key (tenant, rule, key)
);
create index on notified (tenant) where is_fault;
select kilocam.secure('notified');
grant select, insert, delete on notified to kilocam_app;

create table reviewed_event (
  tenant text not null,
  owner text not null,
  event text not null,
  at timestamptz not null default now(),
  primary key (tenant, owner, event)
);
select kilocam.secure('reviewed_event');
grant select, insert, delete on reviewed_event to kilocam_app;
