// Real hone processes for the browser tests, on loopback, in a temporary directory.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

export const fixtures = fileURLToPath(new URL("fixtures", import.meta.url));

// patience bounds every wait, in milliseconds. It is generous, because CI machines are busy.
export const patience = 60_000;

// until returns the first truthy result of check, and treats an exception as "not yet".
export async function until(what, check, limit = patience) {
  let failure;
  let result;
  for (const end = Date.now() + limit; Date.now() < end; await setTimeout(100)) {
    try {
      result = await check();
      if (result) return result;
    } catch (error) {
      failure = error;
    }
  }
  throw new Error(`timed out waiting until ${what}; last saw ${result}`, { cause: failure });
}

// Processes have groups of their own, so that their children can be killed. Ctrl-C therefore does not reach them.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

export class Cluster {
  dir = mkdtempSync(join(tmpdir(), "hone-browser-"));
  // nodes are { name, url, process }.
  nodes = [];
  // environment is that of every process, without the user's own settings.
  environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("HONE_")));
  #children = [];

  constructor() {
    process.on("exit", () => this.#kill());
  }

  // start starts servers with the given flags, and waits until all are voters.
  static async start({ nodes = 1, flags = [] } = {}) {
    const cluster = new Cluster();
    try {
      for (let i = 1; i <= nodes; i++) await cluster.#serve(`n${i}`, nodes > 1, flags);
      for (const node of cluster.nodes.slice(1)) await until(`${node.name} votes`, () => cluster.hone("cluster", "add", node.name));
    } catch (error) {
      await cluster.stop(); // its processes would keep the test file from ending
      throw error;
    }
    return cluster;
  }

  async #serve(name, clustered, flags) {
    const args = ["serve", "--data", name, "--lake", "lake", "--listen", "127.0.0.1:0", ...flags];
    if (clustered) args.push("--node", name, "--peer-listen", "127.0.0.1:0");
    if (this.nodes.length) args.push("--join", new URL(this.url).host);
    const process = this.spawn(args, this.environment.HONE_TOKEN ? { HONE_TOKEN: await this.token(name, "node") } : {});
    const [, url] = await process.prints(/hone serves (http[^,\s]+)/);
    this.nodes.push({ name, url, process });
    this.environment.HONE_SERVER = this.nodes.map((node) => node.url).join();
    if (flags.includes("--secure")) this.environment.HONE_TOKEN ??= readFileSync(join(this.dir, name, "operator.token"), "utf8").trim();
  }

  get url() {
    return this.nodes[0].url;
  }

  // spawn starts a command that runs until the cluster stops. prints waits for its output to match a pattern.
  spawn(args, environment = {}) {
    const child = spawn(process.env.HONE_BINARY, args, { cwd: this.dir, env: { ...this.environment, ...environment }, detached: true });
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output = (output + data).slice(-100_000)));
    let closed = false;
    child.on("close", () => (closed = true));
    child.prints = async (pattern, limit) => {
      const what = `hone ${args[0]} prints ${pattern}`;
      await until(what, () => closed || output.match(pattern) || Promise.reject(new Error(output)), limit);
      return output.match(pattern) ?? Promise.reject(new Error(`hone ${args[0]} ended without printing ${pattern}:\n${output}`));
    };
    this.#children.push(child);
    return child;
  }

  // hone runs a command, and returns its standard output.
  async hone(...args) {
    return (await promisify(execFile)(process.env.HONE_BINARY, args, { cwd: this.dir, env: this.environment, timeout: patience })).stdout;
  }

  // token creates a token on a secure cluster.
  async token(name, role) {
    return (await this.hone("token", "create", name, "--role", role)).match(/hone1_\S+/)[0];
  }

  // put stores a document, given as an object or as YAML. kind is space, policy or campaign.
  put(kind, document) {
    const file = join(this.dir, `${crypto.randomUUID()}.yaml`);
    writeFileSync(file, typeof document === "string" ? document : JSON.stringify(document));
    return this.hone(kind, kind === "campaign" ? "create" : "put", file);
  }

  // get returns an API route's JSON. It needs a server without TLS.
  async get(path, node = this.nodes[0]) {
    const response = await fetch(node.url + path);
    if (!response.ok) throw new Error(`GET ${path}: ${await response.text()}`);
    return response.json();
  }

  // work starts a worker with fixtures/generator.js as the generator "render", and fixtures/nvidia-smi for its GPUs.
  // environment has the settings of these two programs.
  work(name, { gpus = 0, flags = [], environment = {} } = {}) {
    const args = ["work", "--name", name, "--generator-cmd", `render="${process.execPath}" "${join(fixtures, "generator.js")}"`, ...flags];
    if (gpus) args.push("--gpus", "all");
    return this.spawn(args, { PATH: `${fixtures}:${process.env.PATH}`, GPUS: gpus, ...environment });
  }

  // run starts a campaign in the space of fixtures/space.yaml that lasts longer than any test. settings override its keys.
  async run(name, settings = {}) {
    this.defined ??= Promise.all([
      this.put("space", readFileSync(join(fixtures, "space.yaml"), "utf8")),
      this.put("policy", { name: "steady" }),
    ]);
    await this.defined;
    const campaign = { name, space: "parts", policy: "steady", generator: "render", seed: 1, samples: 100_000, rounds: 1, unit_size: 5 };
    await this.put("campaign", { ...campaign, gates: ["format", "blank"], ...settings });
  }

  #kill() {
    for (const child of this.#children) {
      try {
        if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid, "SIGKILL");
      } catch {
        // It has just exited.
      }
    }
  }

  async stop() {
    const exits = this.#children
      .filter((child) => child.exitCode === null && child.signalCode === null)
      .map((child) => once(child, "exit"));
    this.#kill();
    await Promise.all(exits);
    rmSync(this.dir, { recursive: true, force: true, maxRetries: 5 });
  }
}
