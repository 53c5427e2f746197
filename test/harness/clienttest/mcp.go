package clienttest

// JavaMCP returns the AiService of a Java client 3.x. Its operations are create, release, register,
// get and subscribe. They take the server's name in args.service and its version in args.text.
// Replies and events have the version and the first tool in text.
func JavaMCP(version string) SDK {
	return official("java", version, func(b builder) ([]string, error) {
		command, err := b.java()
		if err == nil { // Runner must also compile for clients that lack the API
			command[len(command)-1] = b.sourcePath("java", "mcp", "McpRunner.java")
		}
		return command, err
	})
}

// PythonMCP is an MCP server that registers through nacos-mcp-wrapper-python. Its operations are
// create, serve, and call, which asks the server at args.ip and args.port for 40 + 2.
var PythonMCP = official("python-mcp", "1.1.0", func(b builder) ([]string, error) {
	return b.virtualenv("python-mcp-", "mcp_runner.py", "nacos-mcp-wrapper-python", "--no-deps", "-r", "mcp-requirements.txt")
})
