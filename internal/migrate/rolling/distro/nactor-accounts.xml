<?xml version="1.0" encoding="UTF-8"?>
<!--
  Written by Nactor for a downgrade. To delete it, first remove spring.main.sources from application.yaml or .yml.

  Nacos 1.4 loads its users and roles some seconds after it has begun to serve, and responds with 403 until then.
  This loads them before. Spring creates the lifecycleProcessor after all other beans, and before it starts the web server.
-->
<beans xmlns="http://www.springframework.org/schema/beans" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
       xsi:schemaLocation="http://www.springframework.org/schema/beans http://www.springframework.org/schema/beans/spring-beans.xsd">
  <bean id="lifecycleProcessor" class="org.springframework.context.support.DefaultLifecycleProcessor" lazy-init="true" depends-on="nactorAccounts"/>
  <bean id="nactorAccounts" class="java.util.concurrent.atomic.AtomicBoolean" lazy-init="true">
    <constructor-arg type="boolean" value="#{
      (!containsObject('nactorGate') or @nactorGate != null)
      and containsObject('serverMemberManager') and @serverMemberManager.self.extendInfo['version'].startsWith('1.4.')
      and {@nacosUserDetailsServiceImpl, @nacosRoleServiceImpl}.![{#cache = #this,
        class.declaredMethods.?[name == 'reload'].![{setAccessible(true), invoke(#cache)}]}] != null
    }"/>
  </bean>
</beans>
