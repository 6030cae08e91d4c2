-- A region reads its own alerts and those of the central server's searches apart, each every
-- second. The names of these searches begin with character 30.
create index on alert (tenant, number) where ascii(search) = 30;
create index on alert (tenant, number) where ascii(search) <> 30;
