package com.example.orders;

import jakarta.annotation.PostConstruct;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryUsage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Timer;
import java.util.TimerTask;
import javax.sql.DataSource;
import org.springframework.stereotype.Component;

/** Leaks connections and memory on demand. A fault is on while the working directory has a file of its name. */
@Component
class Faults extends TimerTask {
    private static final int POOL_SIZE = 6;
    private static final int TICK_MS = 100;
    /** Fills the old generation in about 40 seconds. */
    private static final int LEAK_BYTES_PER_TICK = 170_000;

    private final DataSource pool;
    private final List<Connection> connections = new ArrayList<>();
    private final List<byte[]> leaked = new ArrayList<>();

    Faults(DataSource pool) {
        this.pool = pool;
    }

    static boolean isOn(String name) {
        return Files.exists(Path.of(name));
    }

    @PostConstruct
    void start() {
        new Timer("faults", true).schedule(this, TICK_MS, TICK_MS);
    }

    @Override
    public void run() {
        if (isOn("leak-" + ProcessHandle.current().pid()) && !isHeapFull()) {
            leaked.add(new byte[LEAK_BYTES_PER_TICK]);
        }
        try {
            holdConnections(isOn("hold-connections") ? POOL_SIZE : 0);
        } catch (SQLException error) {
            // The next tick retries. The standard error stream is not exported.
            error.printStackTrace();
        }
    }

    private void holdConnections(int count) throws SQLException {
        while (connections.size() < count) {
            connections.add(pool.getConnection());
        }
        while (connections.size() > count) {
            connections.remove(0).close();
        }
    }

    private static boolean isHeapFull() {
        for (MemoryPoolMXBean memory : ManagementFactory.getMemoryPoolMXBeans()) {
            if (memory.getName().equals("Tenured Gen")) {
                MemoryUsage usage = memory.getCollectionUsage();
                return usage.getUsed() > 0.98 * usage.getMax();
            }
        }
        throw new IllegalStateException("the leak needs the serial collector");
    }
}
