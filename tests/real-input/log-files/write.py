"""Runs a real program on loopback and provokes events, so that it writes its logs into the current folder.

Usage: write.py PROGRAM PREPARED_FOLDER PORT. Each log has its program's default format, unless a comment says otherwise.
"""

import contextlib
import http.client
import logging
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

FOLDER = Path.cwd()
PREPARED = Path(sys.argv[2])
PORT = int(sys.argv[3])
TIMEOUT_SECONDS = 90
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-Duser.language=en", "-Duser.country=US"]
KOREAN = ["-Duser.language=ko", "-Duser.country=KR"]


def find(pattern):
    """Finds a path below /usr, whether its package is installed or unpacked."""
    for root in [Path("/usr"), PREPARED.parent / "debian/usr"]:
        for path in root.glob(pattern):
            return path
    raise RuntimeError(f"{pattern} is not installed")


def run(command, log="output.txt", **options):
    with open(log, "a") as output:
        result = subprocess.run(command, stdout=output, stderr=output, timeout=TIMEOUT_SECONDS, **options)
    assert result.returncode == 0, Path(log).read_text()


def wait_for(log, text):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (Path(log).exists() and text in Path(log).read_text(errors="replace")):
        assert time.monotonic() < deadline, f"{log} lacks {text!r}"
        time.sleep(0.05)


@contextlib.contextmanager
def serve(command, log="output.txt", **options):
    """Runs a server during a `with` block, and stops it gracefully so that it flushes its logs."""
    with open(log, "a") as output:
        server = subprocess.Popen(command, stdout=output, stderr=output, process_group=0, **options)
    try:
        yield
        server.terminate()
        server.wait(TIMEOUT_SECONDS)
    except Exception as error:
        raise RuntimeError(f"{command[0]} printed:\n{Path(log).read_text()}") from error
    finally:
        if server.poll() is None:
            os.killpg(server.pid, signal.SIGKILL)


def request_pages():
    """Every web server here responds to these paths with 200, 404 and a status of at least 500."""
    for path in ["/index.html", "/missing", "/pay"]:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PORT, timeout=TIMEOUT_SECONDS)) as connection:
            connection.request("GET", path)
            connection.getresponse().read()


def postgresql():
    programs = find("lib/postgresql/*/bin/initdb").parent
    statements = [
        "create table orders (id int primary key)",
        "insert into orders values (7), (7)",
        "select total(id)\nfrom orders\nwhere id = 8",
        "do $$ begin raise warning 'stock is low'; end $$",
    ]
    with tempfile.TemporaryDirectory() as data:
        options = {"cwd": data}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            shutil.chown(data, "nobody")
            options["user"] = "nobody"
        run([programs / "initdb", "-N", "-A", "trust", "-U", "shop", "--no-locale", data], **options)
        server = [programs / "postgres", "-F", "-D", data, "-k", data, "-h", ""]
        debian_prefix = "--log_line_prefix=%m [%p] %q%u@%d "
        for log, flags in {"postgresql.log": [], "postgresql-debian.log": [debian_prefix]}.items():
            with serve(server + flags, log, **options):
                wait_for(log, "ready to accept")
                commands = [f"--command={statement}" for statement in statements]
                run([programs / "psql", "-X", "-h", data, "-U", "shop", *commands, "--command=drop table orders", "postgres"])


def mariadb():
    base = find("sbin/mariadbd").parent.parent
    Path("data/shop").mkdir(parents=True)
    shared = ["--no-defaults", f"--socket={FOLDER}/socket", "--user=root"]
    server = ["mariadbd", *shared, f"--basedir={base}", f"--datadir={FOLDER}/data", "--skip-networking", "--skip-grant-tables"]
    server += [f"--log-error={FOLDER}/mariadb-error.log", "--slow-query-log", f"--slow-query-log-file={FOLDER}/mariadb-slow.log"]
    # The missing plugin provokes an error, and the unknown option a warning.
    server += ["--plugin-load=no_such_plugin", "--loose-no-such-option", "--innodb-log-file-size=4M"]
    # Only the first query of a second gets a line `# Time:`, so at least one of the short queries lacks it.
    queries = "select sleep(0.02) as a; select sleep(0.02) as b; select sleep(0.02) as c; select sleep(1.2)\nfrom dual\nwhere 7 = 7"
    with serve(server):
        wait_for("mariadb-error.log", "ready for connections")
        run(["mariadb", *shared, "shop", "--execute", f"set long_query_time = 0.01; {queries}"])


def redis():
    with serve(["redis-server", "--port", "0", "--unixsocket", "socket", "--logfile", "redis.log"]):
        wait_for("redis.log", "eady to accept")
        script = "redis.log(redis.LOG_NOTICE, 'order accepted') redis.log(redis.LOG_WARNING, 'stock is low')"
        run(["redis-cli", "-s", "socket", "eval", script, "0"])


def tomcat():
    run(["tar", "--extract", "--strip-components=1", "--exclude=webapps", "--file", PREPARED / "lib/tomcat.tar.gz"])
    config = Path("conf/server.xml").read_text().replace('port="8005"', 'port="-1"')
    # The unknown property provokes a warning, and the application that is no archive an error.
    Path("conf/server.xml").write_text(config.replace('port="8080"', f'port="{PORT}" address="127.0.0.1" noSuchProperty="7"'))
    Path("webapps/ROOT/WEB-INF").mkdir(parents=True)
    Path("webapps/empty.war").touch()
    Path("webapps/ROOT/index.html").touch()
    Path("webapps/ROOT/pay.jsp").write_text('<% if (true) throw new IllegalStateException("card expired"); %>')
    Path("webapps/ROOT/WEB-INF/web.xml").write_text("""<web-app>
        <servlet><servlet-name>pay</servlet-name><jsp-file>/pay.jsp</jsp-file></servlet>
        <servlet-mapping><servlet-name>pay</servlet-name><url-pattern>/pay</url-pattern></servlet-mapping>
    </web-app>""")
    with serve(["bin/catalina.sh", "run"], env={**os.environ, "CATALINA_OPTS": " ".join(JAVA[1:] + KOREAN)}):
        wait_for("output.txt", "Catalina.start ")
        request_pages()
    # A run across midnight leaves two files of each log.
    for prefix, name in {"catalina": "catalina", "localhost": "localhost", "localhost_access_log": "access"}.items():
        run(["cat", *sorted(Path("logs").glob(f"{prefix}.*"))], f"tomcat-{name}.log")


def run_java(log, mode, jars=("*",), flags=()):
    class_path = [f"{PREPARED}/classes", *(f"{PREPARED}/lib/{jar}" for jar in jars)]
    run([*JAVA, *flags, "-cp", ":".join(class_path), "Pay", mode], log)


def java():
    run_java("spring-boot.log", "spring")
    run_java("logback.log", "plain")
    run_java("log4j2.log", "plain", jars=["log4j-api.jar", "log4j-core.jar"], flags=["-Dlog4j2.level=INFO"])
    run_java("jul-english.log", "jul")
    run_java("jul-korean.log", "jul", flags=KOREAN)
    # The JVM's default has only the uptime, so operators add the time.
    run([*JAVA, "-XX:+UseSerialGC", "-Xlog:gc*:file=jvm-gc.log:time,uptime,level,tags", "-version"])


def nginx():
    Path("index.html").touch()
    temporary = " ".join(f"{module}_temp_path temp;" for module in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
    Path("nginx.conf").write_text(f"""
        daemon off; master_process off; pid nginx.pid; error_log nginx-error.log notice; events {{}}
        http {{
            access_log nginx-access.log; {temporary}
            server {{ listen 127.0.0.1:{PORT}; root .; location /pay {{ proxy_pass http://unix:bank; }} }}
        }}""")
    with serve(["nginx", "-p", FOLDER, "-c", "nginx.conf", "-e", "stderr"]):
        wait_for("nginx.pid", "\n")
        request_pages()


def apache():
    Path("index.html").touch()
    modules = find("lib/apache2/modules/mod_proxy.so").parent
    loads = "\n".join(f"LoadModule {name}_module {modules}/mod_{name}.so" for name in ["mpm_event", "authz_core", "proxy"])
    # The proxy lacks the module for HTTP, which provokes a warning.
    Path("apache.conf").write_text(f"""{loads}
        ServerName localhost
        User nobody
        Group nogroup
        Listen 127.0.0.1:{PORT}
        PidFile apache.pid
        DocumentRoot {FOLDER}
        ErrorLog apache-error.log
        LogLevel info
        TransferLog apache-access.log
        ProxyPass /pay http://127.0.0.1:1
    """)
    with serve(["apache2", "-d", FOLDER, "-f", "apache.conf", "-DFOREGROUND"]):
        wait_for("apache-error.log", "resuming normal operations")
        request_pages()
        wait_for("apache-access.log", "/pay")


def python():
    # The default format has no time.
    logging.basicConfig(filename="python.log", level=logging.INFO, format="%(asctime)s - %(name)s - %(levelname)s - %(message)s")
    logging.info("order accepted")
    logging.error("cannot run select *\nfrom orders\nwhere id = 7")
    message = "card expired\nask the bank"
    try:
        raise ValueError(message) from OSError("declined")
    except ValueError:
        logging.exception("cannot pay")
    logging.warning("stock is low")


def gunicorn():
    Path("shop.py").write_text("""def application(request, respond):
        respond({"/index.html": "200 OK", "/missing": "404 Not Found"}[request["PATH_INFO"]], [])
        return []""")
    environment = {**os.environ, "PYTHONPATH": find("lib/python3/dist-packages/gunicorn").parent}
    with serve(["/usr/bin/python3", "-m", "gunicorn", f"--bind=127.0.0.1:{PORT}", "shop"], "gunicorn.log", env=environment):
        wait_for("gunicorn.log", "Booting worker")
        request_pages()


def zap():
    run([PREPARED / "zap"], "zap.log")


PROGRAMS = [postgresql, mariadb, redis, tomcat, java, nginx, apache, python, gunicorn, zap]
{program.__name__: program for program in PROGRAMS}[sys.argv[1]]()
