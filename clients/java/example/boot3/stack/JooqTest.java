package stack;

import static org.jooq.impl.DSL.field;
import static org.jooq.impl.DSL.table;

import org.jooq.DSLContext;
import org.jooq.Field;

class JooqTest extends FrozenHolders {
  private static final Field<Long> ID = field("id", Long.class);
  private static final Field<Integer> BALANCE = field("balance", Integer.class);

  private final DSLContext sql = Application.bean(DSLContext.class);

  @Override
  int read(long account) {
    return sql.select(BALANCE).from(table("accounts")).where(ID.eq(account)).fetchSingle(BALANCE);
  }

  @Override
  void write(long account, int balance) {
    sql.update(table("accounts")).set(BALANCE, balance).where(ID.eq(account)).execute();
  }
}
