import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.PropertyKeyConst;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.Listener;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.EventListener;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.alibaba.nacos.api.naming.pojo.Instance;
import com.alibaba.nacos.api.naming.pojo.ServiceInfo;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.Future;

/**
 * The runner for the Nacos Java client: it executes JSON requests from stdin and
 * responds on stdout. See package clienttest for the protocol.
 */
public class Runner {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final PrintStream OUT = new PrintStream(new FileOutputStream(FileDescriptor.out), false, StandardCharsets.UTF_8);
    private static final String SDK = version();
    private static final Map<String, NamingService> CLIENTS = new ConcurrentHashMap<>();
    private static final Map<String, Properties> PROPERTIES = new ConcurrentHashMap<>();
    private static final Map<String, ConfigService> CONFIGS = new ConcurrentHashMap<>(); // created on first use
    private static final Map<String, EventListener> LISTENERS = new ConcurrentHashMap<>();

    public static void main(String[] none) throws Exception {
        System.setOut(System.err); // keep log output out of the protocol stream
        ExecutorService calls = Executors.newCachedThreadPool(); // a slow call must not block others
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            JsonNode request = JSON.readTree(line);
            calls.execute(() -> answer(request));
        }
        Runtime.getRuntime().halt(0); // at once: nothing is deregistered
    }

    private static void answer(JsonNode request) {
        ObjectNode reply = JSON.createObjectNode();
        reply.set("id", request.get("id"));
        try {
            ObjectNode ok = JSON.createObjectNode();
            actWhenConnected(request, ok);
            ok.put("sdk", SDK);
            reply.set("ok", ok);
        } catch (Throwable e) {
            e.printStackTrace();
            reply.put("error", e.toString());
        }
        say(reply);
    }

    /**
     * Reports the client actually on the class path: its jars' versions and
     * the version it sends to servers, comma-separated if they differ.
     */
    private static String version() {
        Set<String> found = new TreeSet<>();
        try { // the constant is not there in all versions
            Object constant = Class.forName("com.alibaba.nacos.client.naming.utils.UtilAndComs").getField("VERSION").get(null);
            found.add(constant.toString().replace("Nacos-Java-Client:v", ""));
        } catch (ReflectiveOperationException e) {
            // the jars say it too
        }
        try {
            for (String jar : List.of("nacos-client", "nacos-api", "nacos-common")) {
                String path = "META-INF/maven/com.alibaba.nacos/" + jar + "/pom.properties";
                for (URL u : Collections.list(Runner.class.getClassLoader().getResources(path))) {
                    Properties p = new Properties();
                    try (InputStream in = u.openStream()) {
                        p.load(in);
                    }
                    found.add(p.getProperty("version"));
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return String.join(",", found);
    }

    private static synchronized void say(ObjectNode line) {
        OUT.println(line);
        OUT.flush();
    }

    // A 2.x client rejects calls until its first connection is up, which can take a cold JVM
    // longer than the SDK waits. Such a call never reached the server.
    static void actWhenConnected(JsonNode request, ObjectNode ok) throws Exception {
        long deadline = System.currentTimeMillis() + 50_000;
        while (true) {
            try {
                act(request, ok);
                return;
            } catch (Exception e) {
                boolean starting = (e + " " + e.getCause()).contains("current status:STARTING");
                if (!starting || System.currentTimeMillis() > deadline) {
                    throw e;
                }
                Thread.sleep(100);
            }
        }
    }

    private static void act(JsonNode request, ObjectNode ok) throws Exception {
        String op = request.get("op").asText();
        String name = request.path("client").asText();
        JsonNode a = request.path("args");
        if (op.equals("create")) {
            Properties p = new Properties();
            p.put(PropertyKeyConst.SERVER_ADDR, a.get("servers").asText());
            if (!a.path("namespace").asText().isEmpty()) {
                p.put(PropertyKeyConst.NAMESPACE, a.get("namespace").asText());
            }
            if (a.has("user")) {
                p.put(PropertyKeyConst.USERNAME, a.get("user").asText());
                p.put(PropertyKeyConst.PASSWORD, a.get("password").asText());
            }
            if (a.has("ca")) {
                System.setProperty("nacos.remote.client.rpc.tls.enable", "true");
                System.setProperty("nacos.remote.client.rpc.tls.trustCollectionChainPath", a.get("ca").asText());
            }
            CLIENTS.put(name, NacosFactory.createNamingService(p));
            PROPERTIES.put(name, p);
            return;
        }
        NamingService client = CLIENTS.get(name);
        if (client == null) {
            throw new IllegalArgumentException("no client " + name);
        }
        String service = a.path("service").asText();
        String group = a.path("group").asText();
        List<String> clusters = new ArrayList<>();
        a.path("clusters").forEach(c -> clusters.add(c.asText()));
        String key = name + "@@" + group + "@@" + service + "@@" + clusters;
        switch (op) {
            case "register":
                client.registerInstance(service, group, instance(a));
                break;
            case "registerAsBatch": // by reflection, because the 1.x client lacks it
                NamingService.class.getMethod("batchRegisterInstance", String.class, String.class, List.class)
                        .invoke(client, service, group, new ArrayList<>(Collections.singletonList(instance(a))));
                break;
            case "deregister":
                client.deregisterInstance(service, group, instance(a));
                break;
            case "list":
                ok.set("hosts", hosts(client.getAllInstances(service, group, clusters, false)));
                break;
            case "select":
                ok.set("hosts", hosts(client.selectInstances(service, group, clusters, a.path("healthy").asBoolean(), false)));
                break;
            case "subscribe":
                EventListener listener = event -> {
                    ObjectNode push = JSON.createObjectNode();
                    push.put("event", "push").put("client", name).put("service", service).put("group", group);
                    push.put("at", System.currentTimeMillis());
                    List<Instance> instances = ((NamingEvent) event).getInstances();
                    push.set("hosts", hosts(instances));
                    push.put("raw", rawList(client, group + "@@" + service, instances));
                    say(push);
                };
                LISTENERS.put(key, listener);
                client.subscribe(service, group, clusters, listener);
                break;
            case "unsubscribe":
                client.unsubscribe(service, group, clusters, LISTENERS.remove(key));
                break;
            case "services":
                ok.set("services", JSON.valueToTree(client.getServicesOfServer(1, 1000, group).getData()));
                break;
            case "watchServices":
                fuzzyWatch(NamingService.class, client, a, "getServiceName", "getChangeType");
                break;
            case "close":
                CLIENTS.remove(name);
                client.shutDown();
                break;
            default:
                config(op, name, a, ok);
        }
    }

    private static void config(String op, String name, JsonNode a, ObjectNode ok) throws Exception {
        ConfigService configs;
        synchronized (CONFIGS) {
            configs = CONFIGS.get(name);
            if (configs == null) {
                configs = NacosFactory.createConfigService(PROPERTIES.get(name));
                CONFIGS.put(name, configs);
            }
        }
        String id = a.path("service").asText();
        String group = a.path("group").asText();
        switch (op) {
            case "publishConfig":
                done(configs.publishConfig(id, group, a.path("text").asText()));
                break;
            case "removeConfig":
                done(configs.removeConfig(id, group));
                break;
            case "getConfig":
                ok.put("text", configs.getConfig(id, group, 5000));
                break;
            case "listenConfig":
                configs.addListener(id, group, new Listener() {
                    @Override
                    public Executor getExecutor() {
                        return null;
                    }

                    @Override
                    public void receiveConfigInfo(String text) {
                        if ("slow".equals(text)) { // as the refresh of a Spring context
                            LockSupport.parkNanos(2_000_000_000L);
                        }
                        ObjectNode event = JSON.createObjectNode();
                        event.put("event", "config").put("client", name).put("service", id).put("group", group);
                        say(event.put("text", text).put("at", System.currentTimeMillis()));
                    }
                });
                break;
            case "watchConfigs":
                fuzzyWatch(ConfigService.class, configs, a, "getDataId", "getChangedType");
                break;
            default:
                throw new IllegalArgumentException("no operation " + op);
        }
    }

    // Uses reflection because only 3.x clients have fuzzy watch. Returns after the initial list.
    private static void fuzzyWatch(Class<?> api, Object client, JsonNode a, String getName, String getChange) throws Exception {
        Method watch = Arrays.stream(api.getMethods())
            .filter(m -> m.getName().startsWith("fuzzyWatchWith") && m.getParameterCount() == 3).findAny().orElseThrow();
        Class<?> type = watch.getParameterTypes()[2];
        Object identity = new Object();
        Object watcher = Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (self, m, args) -> {
            if (m.getName().equals("onEvent")) {
                Class<?> event = args[0].getClass();
                String text = event.getMethod(getChange).invoke(args[0]) + " " + event.getMethod(getName).invoke(args[0]);
                say(JSON.createObjectNode().put("event", "name").put("text", text).put("at", System.currentTimeMillis()));
            }
            return m.getDeclaringClass() == Object.class ? m.invoke(identity, args) : null;
        });
        ((Future<?>) watch.invoke(client, a.path("service").asText(), a.path("group").asText(), watcher)).get();
    }

    private static void done(boolean ok) {
        if (!ok) {
            throw new IllegalStateException("the server refused it");
        }
    }

    private static Instance instance(JsonNode a) {
        Instance i = new Instance();
        i.setIp(a.path("ip").asText());
        i.setPort(a.path("port").asInt());
        i.setClusterName(a.path("cluster").asText());
        i.setWeight(a.path("weight").asDouble());
        i.setEphemeral(a.path("ephemeral").asBoolean());
        i.setEnabled(a.path("enabled").asBoolean());
        Map<String, String> metadata = new HashMap<>();
        a.path("metadata").fields().forEachRemaining(e -> metadata.put(e.getKey(), e.getValue().asText()));
        i.setMetadata(metadata);
        return i;
    }

    private static ArrayNode hosts(List<Instance> list) {
        ArrayNode out = JSON.createArrayNode();
        for (Instance i : list) {
            ObjectNode h = out.addObject();
            h.put("ip", i.getIp()).put("port", i.getPort()).put("cluster", i.getClusterName()).put("weight", i.getWeight());
            h.put("healthy", i.isHealthy()).put("enabled", i.isEnabled()).put("ephemeral", i.isEphemeral());
            h.put("instanceId", i.getInstanceId()).put("serviceName", i.getServiceName());
            h.set("metadata", JSON.valueToTree(i.getMetadata()));
        }
        return out;
    }

    /** Returns the server's JSON from which a 1.x client has these instances, or "" if it no longer has that. */
    private static String rawList(NamingService client, String key, List<Instance> instances) {
        try {
            Field field = client.getClass().getDeclaredField("hostReactor");
            field.setAccessible(true);
            Object reactor = field.get(client);
            ServiceInfo list = (ServiceInfo) ((Map<?, ?>) reactor.getClass().getMethod("getServiceInfoMap").invoke(reactor)).get(key);
            List<Instance> cached = list == null ? null : list.getHosts();
            boolean same = instances.equals(cached) && (cached.isEmpty() || cached.get(0) == instances.get(0));
            return same ? list.getJsonFromServer() : "";
        } catch (ReflectiveOperationException laterClient) {
            return "";
        }
    }
}
