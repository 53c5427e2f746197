package demo;

import org.apache.dubbo.config.annotation.DubboService;
import org.apache.dubbo.config.spring.context.annotation.EnableDubbo;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

@Configuration
@EnableAutoConfiguration
@EnableDubbo(scanBasePackages = "none")
@RestController
public class Provider {
  public static class Service implements Greeter {
    @Override
    public String hello() {
      return System.getProperty("me");
    }
  }

  @GetMapping("/hello")
  public String hello() {
    return System.getProperty("me");
  }

  @Bean
  @DubboService
  public Greeter greeter() {
    return new Service();
  }

  public static void main(String[] args) {
    SpringApplication.run(Provider.class, "--spring.application.name=orders");
  }
}
