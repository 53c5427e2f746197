package demo;

import org.apache.dubbo.config.annotation.DubboReference;
import org.apache.dubbo.config.spring.context.annotation.EnableDubbo;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.web.client.RestTemplate;

@Configuration
@EnableAutoConfiguration
@EnableDubbo(scanBasePackages = "none")
public class Consumer {
  @DubboReference(id = "byApplication", check = false, parameters = {"migration.step", "FORCE_APPLICATION"})
  Greeter byApplication;

  @DubboReference(id = "byInterface", check = false, parameters = {"migration.step", "FORCE_INTERFACE"})
  Greeter byInterface;

  @Bean
  @LoadBalanced
  RestTemplate rest() {
    return new RestTemplate();
  }

  @Bean
  ApplicationRunner run(RestTemplate rest, Environment env) {
    return args -> {
      Calls.repeat("interface", 10, byInterface::hello);
      Calls.repeat("application", 10, byApplication::hello);
      Calls.repeat("spring", 25, () -> rest.getForObject("http://orders/hello", String.class));
      Calls.repeat("spring-config", 10, () -> env.getProperty("counter", "0"));
    };
  }

  public static void main(String[] args) {
    SpringApplication.run(
        Consumer.class, "--spring.application.name=shop", "--spring.cloud.nacos.discovery.register-enabled=false");
  }
}
