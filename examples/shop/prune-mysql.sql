-- Deletes the rows of old orders from lockkeeper_fences in MySQL or MariaDB. Run it regularly, on a connection of its own.
-- A holder that pauses for less than a week stays fenced. Read docs/use/guards.md before you change the prefix.
set @prefix = cast('shop/orders/' as binary);

create table if not exists lockkeeper_prunings (
  prefix varbinary(528),
  token bigint,
  seen_at datetime(6) not null,
  primary key (prefix, token)
) engine = InnoDB;

-- At this level, rows that are not deleted do not stay locked.
set session transaction isolation level read committed, read write;
set autocommit = 1;

-- Tokens only grow, so every smaller token was granted before this moment. A row with a tab in its name can be a counter.
select max(token) into @newest from lockkeeper_fences
  where name >= @prefix and name < concat(@prefix, x'ff') and instr(name, x'09') = 0;
insert ignore into lockkeeper_prunings select @prefix, @newest, utc_timestamp(6) from dual where @newest is not null;

-- This is null until a record is old enough, and then nothing is deleted.
select max(token) into @old from lockkeeper_prunings where prefix = @prefix and seen_at <= utc_timestamp(6) - interval 168 hour;
delete from lockkeeper_prunings where prefix = @prefix and token < @old;

-- A row that a transaction has locked is left for the next run. The companions of a row are deleted only together with it: its counter,
-- and two more for a name like "seats#3".
create temporary table lockkeeper_pruned (name varbinary(528) primary key) engine = InnoDB;
start transaction;
insert into lockkeeper_pruned select name from lockkeeper_fences
  where name >= @prefix and name < concat(@prefix, x'ff') and instr(name, x'09') = 0 and token < @old
  for update skip locked;
delete lockkeeper_fences from lockkeeper_pruned as pruned
  straight_join (select x'' as suffix union all select x'09' union all select concat(x'09', 'lock') union all select concat(x'09', 'permit')) as suffixes
  straight_join lockkeeper_fences force index (primary) on lockkeeper_fences.name = concat(pruned.name, suffix);
commit;
drop temporary table lockkeeper_pruned;
