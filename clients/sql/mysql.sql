-- Lockkeeper's check of a fencing token, for MySQL and MariaDB. See docs/use/fencing.md.
-- These are three statements. They can run again, and then replace the procedure. The command mysql needs --delimiter=@@@
create table if not exists lockkeeper_fences (name varbinary(528) primary key, token bigint not null) engine = InnoDB;

drop procedure if exists lockkeeper_fence;

-- Call this first in a transaction. It fails with LK001 if a later holder has committed, and with 40001 if the snapshot of the
-- transaction has missed the commit of a holder. Otherwise it keeps other holders out until the transaction ends.
create procedure if not exists lockkeeper_fence(lock_name blob, lock_token bigint) sql security invoker
begin
  -- This row counts the transactions of all holders. The name of a lock never contains a tab.
  declare counter_name varbinary(528) default concat(left(lock_name, 527), x'09');
  declare newest, counted, counted_in_snapshot bigint;
  declare refusal varchar(128);
  declare old_snapshot varchar(128)
    default '40001: the snapshot has missed the commit of a holder. Repeat the transaction, and call lockkeeper_fence before any read';

  -- Outside of a transaction, a savepoint is gone at once.
  begin
    declare exit handler for 1305
      signal sqlstate '25P01' set message_text = 'lockkeeper_fence protects nothing in autocommit mode; begin a transaction first';
    savepoint lockkeeper_fence;
    release savepoint lockkeeper_fence;
  end;

  begin
    -- With innodb_snapshot_isolation, MariaDB notices an old snapshot first, but has no SQLSTATE for it.
    declare exit handler for 1020
    begin
      rollback and no chain no release;
      start transaction read only;
      signal sqlstate '40001' set message_text = old_snapshot;
    end;
    -- An error does not end a transaction here. So undo it, and let a caller that ignores the error write nothing more.
    declare exit handler for sqlexception
    begin
      rollback and no chain no release;
      start transaction read only;
      resignal;
    end;

    if (length(lock_name) between 1 and 528 and instr(lock_name, x'09') = 0 and lock_token > 0) is not true then
      signal sqlstate '22023' set message_text = 'lockkeeper_fence needs the name of a lock and its positive token';
    end if;

    -- In another encoding, the name would get a second row. MariaDB takes surrogates for valid, and drivers send them for utf8mb3.
    if (lock_name = cast(convert(lock_name using utf8mb4) as binary) and hex(lock_name) not regexp '^(..)*ED[AB]') is not true then
      signal sqlstate '22023' set message_text = 'lockkeeper_fence needs the name in UTF-8; connect with the character set utf8mb4';
    end if;

    -- No snapshot is taken until the rows are locked, so a call that comes first sees all commits of earlier holders.
    insert into lockkeeper_fences (name, token) values (lock_name, lock_token)
      on duplicate key update token = greatest(token, lock_token);
    select token into newest from lockkeeper_fences where name = lock_name for update;
    if (newest = lock_token) is not true then
      -- Some drivers drop the SQLSTATE, so the message begins with it.
      set refusal = concat('LK001: the token is refused: a later holder has stored token ', newest, '. Stop the work, or acquire the lock again');
      signal sqlstate 'LK001' set message_text = refusal;
    end if;

    -- A counter starts at the time, so one that was pruned never returns to a value that a snapshot still has.
    -- This leaves an existing row unchanged, because a transaction sees its own changes instead of its snapshot.
    insert into lockkeeper_fences (name, token) values (counter_name, unix_timestamp() * 1000000) on duplicate key update token = token;
    select token into counted from lockkeeper_fences where name = counter_name for update;
    select max(token) into counted_in_snapshot from lockkeeper_fences where name = counter_name;
    if (counted_in_snapshot = counted) is not true then
      signal sqlstate '40001' set message_text = old_snapshot;
    end if;
    -- Galera notices a holder on another node only if both change the same row.
    update lockkeeper_fences set token = token + 1 where name = counter_name;
  end;
end;
