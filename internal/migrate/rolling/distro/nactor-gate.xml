<?xml version="1.0" encoding="UTF-8"?>
<!--
  Written by Nactor for a rollback. To delete it, first remove spring.main.sources from application.yaml or .yml.

  While data/java-gate exists, this keeps Nacos from listening, and so from joining nodes that are not prepared for it.
  Its raft groups run meanwhile, because nactorAccounts requests this bean after all others have been created.
  removeShutdownHook throws once the JVM has got SIGTERM; Spring's hook would wait for the start to end.
-->
<beans xmlns="http://www.springframework.org/schema/beans" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
       xsi:schemaLocation="http://www.springframework.org/schema/beans http://www.springframework.org/schema/beans/spring-beans.xsd">
  <import resource="nactor-accounts.xml"/>
  <bean id="nactorGateFile" class="java.io.File" lazy-init="true">
    <constructor-arg type="java.lang.String" value="${nacos.home:${user.home}/nacos}/data/java-gate"/>
  </bean>
  <bean id="nactorGate" class="java.util.concurrent.atomic.AtomicBoolean" lazy-init="true">
    <constructor-arg type="boolean" value="#{
      (#gate = @nactorGateFile).exists()
      and T(System).err.println('Nacos waits for nactor upgrade return. If that has ended, run it again. To start without it, delete ' + #gate) == null
      and new int[100000].^[new int[100000].^[!#gate.exists()
        or T(Runtime).runtime.removeShutdownHook(T(Thread).currentThread())
        or T(Thread).sleep(50L) != null] != null] != null
    }"/>
  </bean>
</beans>
