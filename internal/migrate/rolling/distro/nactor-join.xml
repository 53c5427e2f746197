<?xml version="1.0" encoding="UTF-8"?>
<!--
  Written by Nactor for a downgrade. To delete it, first remove spring.main.sources from application.yaml or .yml.

  Nacos 1.4 uses its raft group only some seconds after it has begun to serve. It misses the changes until then,
  and keeps the services that it creates to itself. This bean makes it use the group before it loads any service.

  The paragraphs below check the version, wait up to 30 s for a leader, wait up to 60 s for the replay of the log,
  and switch. A replayed deletion would count as a new one. The replay is over once a read returns within 1.5 s;
  after 2 s, the leader may serve it. If a wait times out, Nacos starts as usual.
-->
<beans xmlns="http://www.springframework.org/schema/beans" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
       xsi:schemaLocation="http://www.springframework.org/schema/beans http://www.springframework.org/schema/beans/spring-beans.xsd">
  <import resource="nactor-accounts.xml"/>
  <bean id="nactorJoin" class="java.util.concurrent.atomic.AtomicBoolean">
    <constructor-arg type="boolean" value="#{
      containsObject('clusterVersionJudgement') and environment.getProperty('nacos.standalone') != 'true'
      and @serverMemberManager.self.extendInfo['version'].startsWith('1.4.')
      and {@persistentConsistencyServiceDelegate, @raftListener} != null

      and (#raft = @ProtocolManager.cpProtocol) != null
      and (#leader = #raft.protocolMetaData().get(#group = 'naming_persistent_service', 'leader')) != null
      and new int[300].^[T(Thread).sleep(100L) == null and #leader.data != null] != null

      and (#request = #raft.class.declaredMethods.^[name == 'aGetData' and !bridge].parameterTypes[0].getMethod('newBuilder').invoke(null)
        .setGroup(#group).setData(T(com.google.protobuf.ByteString).copyFromUtf8('[]')).build()) != null
      and new int[40].^[(#read = #raft.aGetData(#request)) != null
        and new int[15].^[T(Thread).sleep(100L) == null and #read.done and !#read.completedExceptionally] != null] != null

      and T(com.alipay.sofa.jraft.RouteTable).instance.updateLeader(#group, #leader.data)
      and @serverMemberManager.allMembers().![extendInfo.putIfAbsent('version', @serverMemberManager.self.extendInfo['version'])] != null
      and @clusterVersionJudgement.class.declaredMethods.?[name == 'judge'].![{setAccessible(true), invoke(@clusterVersionJudgement)}] != null
    }"/>
  </bean>

  <!--
    With embedded storage, the replay of the raft log writes the configs' files, and the first dump deletes them. Before 1.4.4, it does
    not write them again, because it knows their checksums, and the node responds with 404. This forgets those, and repeats the dump.
    Reads fail during an election, so it retries. The future catches the exception; that of the last attempt ends the start.
  -->
  <bean id="nactorConfigs" class="java.util.concurrent.atomic.AtomicBoolean" depends-on="nactorJoin">
    <constructor-arg type="boolean" value="#{
      containsObject('embeddedDumpService') and @serverMemberManager.self.extendInfo['version'] matches '1[.]4[.][0-3]([^0-9].*)?'
      and (#dump = @embeddedDumpService) != null
      and {T(com.alibaba.nacos.config.server.service.ConfigCacheService).getDeclaredField('CACHE')}.![{setAccessible(true), get(null).clear()}] != null
      and {new com.alibaba.nacos.config.server.service.dump.processor.DumpAllProcessor(#dump),
        new com.alibaba.nacos.config.server.service.dump.processor.DumpAllBetaProcessor(#dump),
        new com.alibaba.nacos.config.server.service.dump.processor.DumpAllTagProcessor(#dump)}.![{#processor = #this,
          #task = T(java.beans.EventHandler).create(T(Runnable), new java.beans.Statement(#processor, 'process', new Object[1]), 'execute'),
          new int[120].^[!T(java.util.concurrent.CompletableFuture).runAsync(#task, new org.springframework.core.task.SyncTaskExecutor()).completedExceptionally
            or T(Thread).sleep(500L) != null] != null or #processor.process(null)}] != null
    }"/>
  </bean>
</beans>
