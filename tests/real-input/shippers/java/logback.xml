<configuration>
  <appender name="LOKI" class="com.github.loki4j.logback.Loki4jAppender">
    <labels>app=loki4j</labels>
    <message><pattern>%level [%thread] %logger - %msg %ex</pattern></message>
    <http><url>${loki}/loki/api/v1/push</url></http>
  </appender>
  <root level="INFO"><appender-ref ref="LOKI"/></root>
</configuration>
