package demo;

public interface OldGreeter {
  /** Returns the name of the provider. */
  String hello();
}
