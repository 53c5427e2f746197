package errdefs

// The refusals of features of Nacos 3, for both HTTP and gRPC.
const (
	NoAIRegistry = "not supported: of the AI registry, Nactor serves only MCP servers, as Nacos 3.2 does; " +
		"keep a Nacos 3 server for A2A, prompts and skills, and give its address to the AI client"
	NoMCPInFunctionMode = "not supported: the MCP registry needs both configs and services; start this server without a function mode"
	NoLocks             = "not supported: Nactor has no distributed locks; keep a Nacos 3 server for them, and give its address to the lock client"
)
