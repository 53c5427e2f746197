package demo;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import java.util.Properties;
import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

public class Consumer extends AbstractListener {
  private static volatile String counter = "0";

  @Override
  public void receiveConfigInfo(String content) {
    counter = content == null ? "0" : content.replace("counter: ", "");
  }

  public static void main(String[] args) throws Exception {
    ApplicationConfig application = new ApplicationConfig("old-shop");
    application.setQosEnable(false);
    ReferenceConfig<OldGreeter> reference = new ReferenceConfig<>();
    reference.setInterface(OldGreeter.class);
    reference.setCheck(false);
    reference.setTimeout(8000);
    DubboBootstrap.getInstance()
        .application(application)
        .registry(new RegistryConfig(System.getProperty("registry")))
        .reference(reference)
        .start();
    Properties nacos = new Properties();
    nacos.put("serverAddr", System.getProperty("servers"));
    nacos.put("namespace", System.getProperty("tenant"));
    nacos.put("username", System.getProperty("nacosUser", ""));
    nacos.put("password", System.getProperty("nacosPassword", ""));
    NacosFactory.createConfigService(nacos).addListener("shop.yaml", "DEFAULT_GROUP", new Consumer());
    Calls.repeat("dubbo27", 10, reference.get()::hello);
    Calls.repeat("dubbo27-config", 10, () -> counter);
  }
}
