import com.alibaba.nacos.api.ai.AiFactory;
import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.ai.listener.AbstractNacosMcpServerListener;
import com.alibaba.nacos.api.ai.listener.NacosMcpServerEvent;
import com.alibaba.nacos.api.ai.model.mcp.*;
import com.alibaba.nacos.api.ai.model.mcp.registry.ServerVersionDetail;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.common.utils.JacksonUtils;
import com.alibaba.nacos.common.utils.VersionUtils;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.*;

/** Runs the AiService of the Java client 3.x. See ../../mcp.go for its operations. */
public class McpRunner {
    static AiService ai;

    public static void main(String[] argv) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            JsonNode request = JacksonUtils.toObj(line);
            int id = request.get("id").asInt();
            try {
                Map<String, Object> result = new HashMap<>(run(request.get("op").asText(), request.get("args")));
                result.put("sdk", VersionUtils.version);
                print(Map.of("id", id, "ok", result));
            } catch (NacosException e) {
                print(Map.of("id", id, "error", e.getErrCode() + " " + e.getErrMsg()));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    static void print(Object line) {
        System.out.println(JacksonUtils.toJson(line));
    }

    static Map<String, Object> describe(McpServerDetailInfo server) {
        List<Object> hosts = new ArrayList<>();
        server.getBackendEndpoints().forEach(e -> hosts.add(Map.of("ip", e.getAddress(), "port", e.getPort())));
        String text = server.getVersion() + " " + server.getToolSpec().getTools().get(0).getName();
        return Map.of("event", "push", "service", server.getName(), "text", text, "hosts", hosts);
    }

    static Map<String, Object> run(String op, JsonNode args) throws NacosException {
        String name = args.path("service").asText(), version = args.path("text").asText();
        switch (op) {
            case "create":
                Properties p = new Properties();
                Map.of("serverAddr", "servers", "namespace", "namespace", "username", "user", "password", "password")
                    .forEach((property, arg) -> p.put(property, args.path(arg).asText()));
                p.put("nacosAiMcpServerCacheUpdateInterval", "200");
                ai = AiFactory.createAiService(p);
                break;
            case "release":
                McpServerBasicInfo server = new McpServerBasicInfo();
                server.setName(name);
                server.setProtocol("mcp-sse");
                server.setRemoteServerConfig(new McpServerRemoteServiceConfig());
                server.setVersionDetail(new ServerVersionDetail());
                server.getVersionDetail().setVersion(version);
                server.getVersionDetail().setIs_latest(true);
                McpToolSpecification tools = new McpToolSpecification();
                tools.getTools().add(new McpTool());
                tools.getTools().get(0).setName("route");
                ai.releaseMcpServer(server, tools);
                break;
            case "register":
                ai.registerMcpServerEndpoint(name, "127.0.0.1", args.get("port").asInt(), version);
                break;
            case "get":
                return describe(ai.getMcpServer(name));
            case "subscribe":
                ai.subscribeMcpServer(name, new AbstractNacosMcpServerListener() {
                    @Override
                    public void onEvent(NacosMcpServerEvent event) {
                        print(describe(event.getMcpServerDetailInfo()));
                    }
                });
                break;
            default:
                throw new NacosException(0, "unknown operation " + op);
        }
        return Map.of();
    }
}
