-- Lockkeeper's check of a fencing token, for MySQL and MariaDB. See docs/use/fencing-procedure.md.
-- These are three statements. They can run again, and then replace the procedure. The command mysql needs --delimiter=@@@
create table if not exists lockkeeper_fences (name varbinary(528) primary key, token bigint not null) engine = InnoDB;

drop procedure if exists lockkeeper_fence;

-- Call this first in a transaction. It fails with LK001 if a later holder has committed.
-- Otherwise it keeps other holders out until the transaction ends.
create procedure if not exists lockkeeper_fence(lock_name blob, lock_token bigint) sql security invoker
begin
  declare newest bigint;

  -- Outside of a transaction, a savepoint is gone at once.
  begin
    declare exit handler for 1305
      signal sqlstate '25P01' set message_text = 'lockkeeper_fence protects nothing in autocommit mode; begin a transaction first';
    savepoint lockkeeper_fence;
    release savepoint lockkeeper_fence;
  end;

  begin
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

    -- Neither statement takes a snapshot, so the caller's first read sees all commits of earlier holders.
    insert into lockkeeper_fences (name, token) values (lock_name, lock_token)
      on duplicate key update token = greatest(token, lock_token);
    select token into newest from lockkeeper_fences where name = lock_name for update;
    if (newest = lock_token) is not true then
      -- Some drivers drop the SQLSTATE, so the message begins with it.
      signal sqlstate 'LK001'
        set message_text = 'LK001: the token is refused: a later holder has used this database. Stop the work, or acquire the lock again';
    end if;
  end;
end;
