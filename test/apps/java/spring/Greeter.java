package demo;

public interface Greeter {
  /** Returns the name of the provider. */
  String hello();
}
