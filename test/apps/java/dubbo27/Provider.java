package demo;

import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

public class Provider implements OldGreeter {
  @Override
  public String hello() {
    return System.getProperty("me");
  }

  public static void main(String[] args) {
    ApplicationConfig application = new ApplicationConfig("old-orders");
    application.setQosPort(Integer.getInteger("qosPort"));
    application.setQosAcceptForeignIp(false);
    ServiceConfig<OldGreeter> service = new ServiceConfig<>();
    service.setInterface(OldGreeter.class);
    service.setRef(new Provider());
    service.setWarmup(1);
    DubboBootstrap.getInstance()
        .application(application)
        .registry(new RegistryConfig(System.getProperty("registry")))
        .protocol(new ProtocolConfig("dubbo", Integer.getInteger("rpcPort")))
        .service(service)
        .start()
        .await();
  }
}
