package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

@Entity(name = "invoices")
public class Invoice {
  @Id long id;
  long token;

  protected Invoice() {}

  public Invoice(long id, long token) {
    this.id = id;
    this.token = token;
  }
}
